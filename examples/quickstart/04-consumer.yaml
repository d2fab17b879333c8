# The worker that receives the invoices, and its Client.
apiVersion: entente.dev/v1alpha1
kind: Client
metadata:
  name: worker
  namespace: shop
spec:
  access:
    - name: invoices
      queueRef:
        name: invoices
      verbs: [Receive]
---
# No replicas are declared: their number is Entente's. (A number here would be set again with each apply.) Without the field
# Kubernetes begins with one.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
  namespace: shop
  labels:
    app.kubernetes.io/name: worker
    app.kubernetes.io/part-of: entente-quickstart
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: worker
  template:
    metadata:
      labels:
        app.kubernetes.io/name: worker
        app.kubernetes.io/part-of: entente-quickstart
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 5
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: worker
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          # 20 ms for an invoice, and one at a time, so that a worker that comes later finds work.
          command: [entente-apps, consume, --binding, /bindings/broker, --entry, invoices, --delay, 20ms, --credit, "1"]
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
            secretName: worker-binding
