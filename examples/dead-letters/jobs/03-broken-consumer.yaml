# A consumer with a fault: it rejects the first 100 payments that it gets, and takes the other 200.
apiVersion: batch/v1
kind: Job
metadata:
  name: payments-broken-consumer
  namespace: payments
  labels:
    app.kubernetes.io/name: payments-broken-consumer
    app.kubernetes.io/part-of: entente-dead-letters
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: payments-broken-consumer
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
          command: [entente-apps, consume, --binding, /bindings/broker, --entry, payments, --timeout, 5m, --reject, "100", --count, "200"]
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
