# The fault is fixed. The dead letters go back to the Queue, 50 a second, so that what comes meanwhile is served as well.
apiVersion: batch/v1
kind: Job
metadata:
  name: payments-redrive
  namespace: payments
  labels:
    app.kubernetes.io/name: payments-redrive
    app.kubernetes.io/part-of: entente-dead-letters
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: payments-redrive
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
          command: [entente-apps, redrive, --binding, /bindings/broker, --entry, payments, --timeout, 5m, --rate, "50"]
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
