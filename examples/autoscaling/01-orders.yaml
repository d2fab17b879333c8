# A Queue whose consumers sleep while nothing waits, and are as many as it takes while something does.
apiVersion: v1
kind: Namespace
metadata:
  name: kitchen
---
# Lets the operator write the Secrets of Clients in this namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: entente-clients
  namespace: kitchen
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: entente-operator-clients}
subjects: [{kind: ServiceAccount, name: entente-operator, namespace: entente-system}]
---
apiVersion: entente.dev/v1alpha1
kind: Queue
metadata:
  name: meals
  namespace: kitchen
spec:
  scaling:
    targetRef:
      name: cooks
    # One cook for each 20 meals that wait or are being cooked, at most 5.
    messagesPerReplica: 20
    minReplicas: 0
    maxReplicas: 5
    # Nobody while nothing was ordered for so long. 120s without this; short here, so that it can be watched.
    idleAfter: 5s
---
apiVersion: entente.dev/v1alpha1
kind: Client
metadata:
  name: cook
  namespace: kitchen
spec:
  access:
    - name: meals
      queueRef:
        name: meals
      verbs: [Send, Receive]
---
# No replicas are declared: their number is Entente's. (A number here would be set again with each apply.) Without the field
# Kubernetes begins with one.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cooks
  namespace: kitchen
  labels:
    app.kubernetes.io/name: cooks
    app.kubernetes.io/part-of: entente-autoscaling
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: cooks
  template:
    metadata:
      labels:
        app.kubernetes.io/name: cooks
        app.kubernetes.io/part-of: entente-autoscaling
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 5
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: cook
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          # 50 ms for a meal, and one at a time, so that a cook who comes later finds work.
          command: [entente-apps, consume, --binding, /bindings/broker, --entry, meals, --delay, 50ms, --credit, "1"]
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: broker
              mountPath: /bindings/broker
              readOnly: true
      volumes:
        - name: broker
          secret:
            secretName: cook-binding
