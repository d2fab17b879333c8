# What a later version does otherwise on purpose. `what` is the beginning of the line with which the test complains, `why` the reason.
- what: "values.yaml: operator.image."
  why: The chart's default image is that of its own version.
- what: "values.yaml: brokerImage "
  why: The chart's default image is that of its own version.
- what: "brokers.entente.dev v1alpha1: has the new rule has(self.spec.external) || self.spec.storage.size == oldSelf.spec.storage.size "
  why: The rule stood at spec, and allows more now; at the root it sees whether a node ever ran.
- what: "brokers.entente.dev v1alpha1: has the new rule !has(self.status) || !has(self.status.version) || (has(self.spec.storage.storageClassName)"
  why: The same.
- what: "queues.entente.dev v1alpha1: spec has the new rule !has(self.queueName)"
  why: It judges a field that did not exist.
- what: "queues.entente.dev v1alpha1: spec has the new rule has(self.queueName) == has(oldSelf.queueName)"
  why: The same.
- what: "queues.entente.dev v1alpha1: spec.scaling has the new rule !has(self.serviceTime)"
  why: The same.
- what: "subscriptions.entente.dev v1alpha1: spec.scaling has the new rule !has(self.serviceTime)"
  why: The same.
