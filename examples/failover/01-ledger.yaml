# Numbered messages flow for half a minute. The consumer ends well only if none is missing.
apiVersion: v1
kind: Namespace
metadata:
  name: ledger
---
# Lets the operator write the Secrets of Clients in this namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: entente-clients
  namespace: ledger
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: entente-operator-clients}
subjects: [{kind: ServiceAccount, name: entente-operator, namespace: entente-system}]
---
apiVersion: entente.dev/v1alpha1
kind: Queue
metadata:
  name: entries
  namespace: ledger
spec: {}
---
apiVersion: entente.dev/v1alpha1
kind: Client
metadata:
  name: ledger
  namespace: ledger
spec:
  access:
    - name: entries
      queueRef:
        name: entries
      verbs: [Send, Receive]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: producer
  namespace: ledger
  labels:
    app.kubernetes.io/name: producer
    app.kubernetes.io/part-of: entente-failover
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: producer
        app.kubernetes.io/part-of: entente-failover
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: app
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          command: [entente-apps, produce, --binding, /bindings/broker, --entry, entries, --count, "6000", --rate, "200", --timeout, 10m]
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
            secretName: ledger-binding
---
apiVersion: batch/v1
kind: Job
metadata:
  name: consumer
  namespace: ledger
  labels:
    app.kubernetes.io/name: consumer
    app.kubernetes.io/part-of: entente-failover
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: consumer
        app.kubernetes.io/part-of: entente-failover
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: app
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          command: [entente-apps, consume, --binding, /bindings/broker, --entry, entries, --count, "6000", --complete, --timeout, 10m]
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
            secretName: ledger-binding
