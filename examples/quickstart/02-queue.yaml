# The smallest Queue. Three copies by Raft on the default Broker, refuses rather than drops when full,
# and has a dead-letter queue `orders.dead`.
apiVersion: entente.dev/v1alpha1
kind: Queue
metadata:
  name: orders
  namespace: shop
spec: {}
---
# One with the settings most often wanted. All of these can be changed while messages flow.
apiVersion: entente.dev/v1alpha1
kind: Queue
metadata:
  name: invoices
  namespace: shop
spec:
  # A message that is not read within a day goes to the dead-letter queue.
  messageTTL: 24h
  # Bounds: a sender beyond them is told that its message was not taken.
  maxLength: 100000
  maxBytes: 1Gi
  # A message that fails waits ten seconds before its next try, and is a dead letter after the fifth.
  deliveryLimit: 5
  retryDelay: 10s
  # One worker for each 200 messages that wait, at most three, and none after ten idle seconds.
  scaling:
    targetRef:
      name: worker
    messagesPerReplica: 200
    minReplicas: 0
    maxReplicas: 3
    idleAfter: 10s
