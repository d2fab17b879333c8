# Every value is checked by values.schema.json: an unknown or misspelled one is refused.

# Replaces "entente" in the names of objects.
nameOverride: ""
# Replaces the whole prefix of the names of objects.
fullnameOverride: ""
# Secrets of the release namespace with which the operator and the Brokers there pull their images: [{name: my-registry}].
imagePullSecrets: []
# Who chooses the user and the groups of pods. Fixed: 65532 for the operator, 999 for RabbitMQ. Assigned: the cluster, as OpenShift
# does. Auto: Assigned on OpenShift, Fixed elsewhere.
userIds: Auto
# Stop an installation if the cluster lacks a StorageClass, Secret, namespace or CRD that these values need.
preflight: true

operator:
  # One replica works; the others stand by and take over within seconds.
  replicas: 2
  # A chart from `make publish` names the images that were published with it.
  image:
    repository: localhost/entente-operator
    # If empty: the chart's appVersion.
    tag: dev
    # sha256:… Wins over tag.
    digest: ""
    pullPolicy: IfNotPresent
  # Log filter: a level, or directives such as "info,entente_broker=debug".
  log: info
  # json or pretty.
  logFormat: json
  # How often every object is looked at again although nothing changed.
  resync: 60s
  # The cluster's DNS domain: Services are found under it.
  clusterDomain: cluster.local
  # OTLP/HTTP endpoint for traces, such as http://collector.observability:4318. No traces without it.
  otlpEndpoint: ""
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 256Mi
  nodeSelector: {}
  tolerations: []
  # Replaces the default: replicas prefer different machines.
  affinity: {}
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}

serviceAccount:
  # Default: the operator's name.
  name: ""
  annotations: {}

# The image of Brokers that name none.
brokerImage: localhost/entente-broker:dev

# Namespaces in which Brokers may run. The operator gets the right to manage StatefulSets, Services, Secrets and so on
# in these alone. Empty: the release namespace. "*": every namespace, which is wider: it includes every Secret of the cluster.
brokerNamespaces: []

clients:
  # Namespaces in which Clients get their Secret. The operator reads, makes, changes and deletes Secrets there by name; it
  # never lists or watches them. Empty: the release namespace. "*": every namespace, which is wider: with it the operator's
  # account can read each Secret of the cluster whose name it knows. Teams can also opt in by themselves, with a RoleBinding.
  namespaces: []

scaling:
  # spec.scaling of Queues and Subscriptions. The operator gets the right to set the replicas of Deployments, StatefulSets and
  # ReplicaSets in every namespace, and to list pods and HorizontalPodAutoscalers. Without it, such objects say that they are not scaled.
  enabled: true
  # Further kinds with a /scale: [{group: argoproj.io, resource: rollouts}].
  furtherTargets: []
  podDeletionCost:
    # Namespaces in which pods that hold no messages go first when replicas are lowered. Empty: nowhere; Kubernetes chooses. "*":
    # everywhere. The operator gets the right to patch pods there. Rights end at the kind, so a ValidatingAdmissionPolicy, which comes with
    # it, refuses the operator every other change of a pod than this annotation.
    namespaces: []

# A Broker in the release namespace for every object that names none. It is kept when the release is uninstalled
# or this is switched off: messages outlive the chart.
defaultBroker:
  enabled: true
  name: main
  # The spec of the Broker, see docs/reference/broker.md. The API server checks it.
  spec:
    default: true
    replicas: 3
    storage:
      size: 10Gi
    allowedNamespaces:
      from: All

admission:
  # A validating webhook: whoever applies an object is told at once what is wrong with it. It holds nothing up: without an operator
  # everything is admitted (failurePolicy: Ignore), and the controllers check it all again.
  enabled: true
  # How long the API server waits for an answer. The operator gives one within 2.5 s.
  timeoutSeconds: 3
  certManager:
    # The operator issues and renews the webhook's certificate itself. With this, cert-manager does.
    enabled: false
    # Its issuer, such as {kind: ClusterIssuer, name: internal}. Empty: a self-signed one of its own.
    issuerRef: {}

keda:
  # Answer KEDA as an external scaler (gRPC, TLS): the depth of Queues and Subscriptions, for ScaledObjects. See docs/autoscaling.md. Whoever
  # reaches the port can ask for the depth of any queue whose namespace and name they know: networkPolicy.kedaFrom narrows it to KEDA.
  enabled: false

documents:
  # Serve AsyncAPI, xRegistry and Markdown of every ServiceContract on the operator's port 8080, under /contracts. Whoever reaches the
  # port reads the contracts of all namespaces.
  serve: false

probes:
  # Measure the assurances of ServiceContracts: one small message each 5 seconds in each namespace that has some. See docs/contracts.md.
  enabled: true

checks:
  # Let ServiceContracts with spec.checks have a sample of their messages read and checked by the operator. See docs/contracts.md.
  enabled: true

crds:
  # Bring the CustomResourceDefinitions to this version before each install and upgrade, by a Job.
  apply: true

rbac:
  # ClusterRoles for people: view, edit (both added to the built-in roles of these names) and broker-admin.
  userRoles: true

podDisruptionBudget:
  enabled: true

metrics:
  # A Service for the operator's metrics.
  service: true
  # Metrics of single objects. Whoever reaches the port reads the names and backlogs of all namespaces. Always there with alerts.enabled.
  objects: false
  serviceMonitor:
    # Needs the CRDs of the Prometheus operator.
    enabled: false
    interval: 30s
    labels: {}
  podMonitor:
    # The metrics of RabbitMQ itself, from the nodes of the default Broker. Needs the CRDs of the Prometheus operator. Name the namespace of
    # Prometheus in defaultBroker.spec.monitoring.namespaces: a NetworkPolicy keeps others out.
    enabled: false
    interval: 30s
    labels: {}

alerts:
  # A PrometheusRule with alerts on the operator's metrics, which Prometheus must read. Needs the CRDs of the Prometheus operator.
  enabled: false
  # By which a Prometheus finds it.
  labels: {}

dashboard:
  # A ConfigMap with a Grafana dashboard of the operator's metrics, for Grafana's sidecar.
  enabled: false
  # By which the sidecar finds it.
  labels:
    grafana_dashboard: "1"
  # Such as grafana_folder.
  annotations: {}

networkPolicy:
  # Close the operator's ports to all but those named here.
  enabled: false
  # Who may read metrics: a list of NetworkPolicyPeer. Empty: nobody.
  metricsFrom: []
  # Who may reach the admission webhook: a list of NetworkPolicyPeer with the addresses of the API servers. Empty: everybody.
  admissionFrom: []
  # Who may ask as KEDA: a list of NetworkPolicyPeer. Empty: nobody.
  kedaFrom:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: keda
  # Egress rules. Empty: not limited. If set, they must let through DNS, the API server and the Brokers.
  egress: []
