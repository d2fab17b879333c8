# A Client may do what it lists, and nothing else. Its credentials are in the Secret `producer-binding`.
apiVersion: entente.dev/v1alpha1
kind: Client
metadata:
  name: producer
  namespace: shop
spec:
  access:
    - name: invoices
      queueRef:
        name: invoices
      verbs: [Send]
---
# Sends 1,000 invoices, and counts one as sent only when the broker has accepted it.
apiVersion: batch/v1
kind: Job
metadata:
  name: producer
  namespace: shop
  labels:
    app.kubernetes.io/name: producer
    app.kubernetes.io/part-of: entente-quickstart
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: producer
        app.kubernetes.io/part-of: entente-quickstart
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
          command: [entente-apps, produce, --binding, /bindings/broker, --entry, invoices, --count, "1000", --timeout, 5m]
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
            secretName: producer-binding
