# The baseline of bench.sh: three RabbitMQ nodes of the broker's image, on volumes, with no operator, no TLS and no plugin.
apiVersion: v1
kind: ConfigMap
metadata: {name: bare}
data:
  plugins: "[]."
  rabbitmq.conf: |
    cluster_formation.peer_discovery_backend = classic_config
    cluster_formation.classic_config.nodes.0 = rabbit@bare-0.bare.bare.svc.cluster.local
    cluster_formation.classic_config.nodes.1 = rabbit@bare-1.bare.bare.svc.cluster.local
    cluster_formation.classic_config.nodes.2 = rabbit@bare-2.bare.bare.svc.cluster.local
---
apiVersion: v1
kind: Service
metadata: {name: bare}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: bare}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bare}
spec:
  replicas: 3
  serviceName: bare
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: bare}}
  template:
    metadata: {labels: {app: bare}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: rabbitmq
          image: registry.example/team/entente-broker:0.1.0
          command: [sh, -c, 'umask 077 && mkdir -p "$HOME" && echo benchmark >"$HOME/.erlang.cookie" && exec rabbitmq-server']
          env:
            - {name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: RABBITMQ_NODENAME, value: rabbit@$(NAME).bare.bare.svc.cluster.local}
            - {name: RABBITMQ_USE_LONGNAME, value: "true"}
            - {name: RABBITMQ_CONFIG_FILE, value: /config/rabbitmq.conf}
            - {name: RABBITMQ_ENABLED_PLUGINS_FILE, value: /config/plugins}
          resources: {requests: {cpu: 250m, memory: 512Mi}}
          readinessProbe: {tcpSocket: {port: 5672}, periodSeconds: 1}
          volumeMounts: [{name: config, mountPath: /config}, {name: data, mountPath: /var/lib/rabbitmq}]
      volumes: [{name: config, configMap: {name: bare}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
