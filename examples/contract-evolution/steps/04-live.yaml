# Takes 300 messages and ends well only if none is missing. It runs through all that follows, and is neither told nor restarted.
apiVersion: batch/v1
kind: Job
metadata:
  name: tracking
  namespace: tracking
  labels:
    app.kubernetes.io/name: tracking
    app.kubernetes.io/part-of: entente-contract-evolution
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: tracking
        app.kubernetes.io/part-of: entente-contract-evolution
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
          command: [entente-apps, consume, --binding, /bindings/broker, --entry, deliveries, --count, "300", --complete, --timeout, 1h]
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
            secretName: tracking-service-binding
---
# The first 100, under v1.
apiVersion: batch/v1
kind: Job
metadata:
  name: parcels-v1
  namespace: parcels
  labels:
    app.kubernetes.io/name: parcels-v1
    app.kubernetes.io/part-of: entente-contract-evolution
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: parcels-v1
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
          command: [entente-apps, produce, --binding, /bindings/broker, --entry, v1, --count, "100", --timeout, 5m]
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
