# Takes the 200 orders that the filter of `invoices` lets pass, accepts each, and ends well only if none is missing.
apiVersion: batch/v1
kind: Job
metadata:
  name: invoice-consumer
  namespace: billing
  labels:
    app.kubernetes.io/name: invoice-consumer
    app.kubernetes.io/part-of: entente-orders-and-billing
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: invoice-consumer
        app.kubernetes.io/part-of: entente-orders-and-billing
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: consumer
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          command: [entente-apps, consume, --binding, /bindings/broker, --entry, invoices, --count, "200", --complete, --timeout, 5m]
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
            secretName: invoice-service-binding
