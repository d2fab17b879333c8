# The next 100, under v2 alone. The broker leads them to the subscriber to v1 as well.
apiVersion: batch/v1
kind: Job
metadata:
  name: parcels-v2
  namespace: parcels
  labels:
    app.kubernetes.io/name: parcels-v2
    app.kubernetes.io/part-of: entente-contract-evolution
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: parcels-v2
        app.kubernetes.io/part-of: entente-contract-evolution
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: producer
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          command: [entente-apps, produce, --binding, /bindings/broker, --entry, v2, --count, "100", --timeout, 5m]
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
            secretName: parcel-service-binding
