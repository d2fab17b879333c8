# The fixed consumer takes what was rejected before.
apiVersion: batch/v1
kind: Job
metadata:
  name: payments-consumer
  namespace: payments
  labels:
    app.kubernetes.io/name: payments-consumer
    app.kubernetes.io/part-of: entente-dead-letters
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: payments-consumer
        app.kubernetes.io/part-of: entente-dead-letters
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
          command: [entente-apps, consume, --binding, /bindings/broker, --entry, payments, --timeout, 5m, --count, "100"]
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
            secretName: payment-service-binding
