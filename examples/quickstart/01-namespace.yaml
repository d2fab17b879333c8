# The namespace of a service. Its queues live in a virtual host of the same name.
apiVersion: v1
kind: Namespace
metadata:
  name: shop
---
# Lets the operator write the Secrets of Clients in this namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: entente-clients
  namespace: shop
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: entente-operator-clients}
subjects: [{kind: ServiceAccount, name: entente-operator, namespace: entente-system}]
