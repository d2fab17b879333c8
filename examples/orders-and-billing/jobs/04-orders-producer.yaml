# Sends 450 orders, each container one kind of them:
#
#   container     subject               country  amount  orders    invoices  reports  audit  nobody
#   small         orders.nl.created     NL           40     100                   x
#   large         orders.nl.created     NL         1500     100        x          x       x
#   neighbour     orders.be.created     BE          250     100        x          x
#   abroad        orders.de.created     DE         2000     100                   x       x
#   cancelled     orders.de.cancelled   DE           20      50                                  x
#                                                           450       200       400     200      50
#
# A message goes to the Subscriptions that are there when it is sent, so declare these first.
apiVersion: batch/v1
kind: Job
metadata:
  name: orders-producer
  namespace: orders
  labels:
    app.kubernetes.io/name: orders-producer
    app.kubernetes.io/part-of: entente-orders-and-billing
spec:
  backoffLimit: 5
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orders-producer
        app.kubernetes.io/part-of: entente-orders-and-billing
    spec:
      # Only the container that failed starts again: the others' orders are not sent twice.
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: small
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          command: [entente-apps, produce, --count, "100", --subject, orders.nl.created, --property, country=NL, --property, amount=40]
          # The same for all containers, by a YAML alias.
          env: &env
            # The Client's Secret holds host, CA, virtual host, user, password and addresses. They are read anew at each connection.
            - name: ENTENTE_BINDING
              value: /bindings/broker
            # The name of the entry in the Client's spec.access.
            - name: ENTENTE_ENTRY
              value: orders
            - name: ENTENTE_TIMEOUT
              value: 5m
          resources: &resources
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 64Mi
          securityContext: &securityContext
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts: &volumeMounts
            - name: broker
              mountPath: /bindings/broker
              readOnly: true
        - name: large
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          command: [entente-apps, produce, --count, "100", --subject, orders.nl.created, --property, country=NL, --property, amount=1500]
          env: *env
          resources: *resources
          securityContext: *securityContext
          volumeMounts: *volumeMounts
        - name: neighbour
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          command: [entente-apps, produce, --count, "100", --subject, orders.be.created, --property, country=BE, --property, amount=250]
          env: *env
          resources: *resources
          securityContext: *securityContext
          volumeMounts: *volumeMounts
        - name: abroad
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          command: [entente-apps, produce, --count, "100", --subject, orders.de.created, --property, country=DE, --property, amount=2000]
          env: *env
          resources: *resources
          securityContext: *securityContext
          volumeMounts: *volumeMounts
        - name: cancelled
          image: localhost/entente-apps:dev
          imagePullPolicy: IfNotPresent
          command: [entente-apps, produce, --count, "50", --subject, orders.de.cancelled, --property, country=DE, --property, amount=20]
          env: *env
          resources: *resources
          securityContext: *securityContext
          volumeMounts: *volumeMounts
      volumes:
        - name: broker
          secret:
            secretName: order-service-binding
