# Values of the chart as a company would set them.
imagePullSecrets: [{name: my-registry}]
networkPolicy: {enabled: true}
defaultBroker:
  spec:
    storage: {storageClassName: local-path}
    monitoring: {namespaces: [monitoring]}
    service:
      labels: {cost-centre: "4711"}
    pods:
      labels: {cost-centre: "4711"}
      annotations: {sidecar.istio.io/inject: "false"}
      serviceAccountName: rabbitmq
      securityContext: {supplementalGroups: [5555]}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: NotIn, values: [node0]}]}]
