# Two services, each with a namespace of its own. The messages of `orders` live in a virtual host of that name; `billing` needs
# none, since a Subscription lives with its Topic.
apiVersion: v1
kind: Namespace
metadata:
  name: orders
---
apiVersion: v1
kind: Namespace
metadata:
  name: billing
---
# Lets the operator write the Secrets of Clients in this namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: entente-clients
  namespace: orders
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: entente-operator-clients}
subjects: [{kind: ServiceAccount, name: entente-operator, namespace: entente-system}]
---
# Lets the operator write the Secrets of Clients in this namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: entente-clients
  namespace: billing
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: entente-operator-clients}
subjects: [{kind: ServiceAccount, name: entente-operator, namespace: entente-system}]
