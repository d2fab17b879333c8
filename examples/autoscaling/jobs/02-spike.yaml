# A spike: 400 meals at once.
apiVersion: batch/v1
kind: Job
metadata:
  name: meal-orders
  namespace: kitchen
  labels:
    app.kubernetes.io/name: meal-orders
    app.kubernetes.io/part-of: entente-autoscaling
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: meal-orders
        app.kubernetes.io/part-of: entente-autoscaling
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
          command: [entente-apps, produce, --binding, /bindings/broker, --entry, meals, --timeout, 5m, --count, "400"]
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
