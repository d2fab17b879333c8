# A Queue whose dead letters can be looked at, fixed and sent again. Each Queue has a dead-letter queue of its own without being asked:
# here `payments.dead`.
apiVersion: v1
kind: Namespace
metadata:
  name: payments
---
# Lets the operator write the Secrets of Clients in this namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: entente-clients
  namespace: payments
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: entente-operator-clients}
subjects: [{kind: ServiceAccount, name: entente-operator, namespace: entente-system}]
---
apiVersion: entente.dev/v1alpha1
kind: Queue
metadata:
  name: payments
  namespace: payments
spec:
  deliveryLimit: 5
---
# Receive includes the dead letters of the Queue; Send is what sends them back.
apiVersion: entente.dev/v1alpha1
kind: Client
metadata:
  name: payment-service
  namespace: payments
spec:
  access:
    - name: payments
      queueRef:
        name: payments
      verbs: [Send, Receive]
