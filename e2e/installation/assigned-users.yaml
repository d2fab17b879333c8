# Stands in for OpenShift's constraint restricted-v2: a pod gets a user that no image knows, and is refused if it asks for another.
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata: {name: assigned-users}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector: {matchLabels: {pod-security.kubernetes.io/enforce: restricted}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >-
          Object{spec: Object.spec{securityContext: Object.spec.securityContext{
            runAsUser: object.spec.securityContext.?runAsUser.orValue(1000680000),
            runAsGroup: object.spec.securityContext.?runAsGroup.orValue(0),
            fsGroup: object.spec.securityContext.?fsGroup.orValue(1000680000)}}}
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata: {name: assigned-users}
spec: {policyName: assigned-users}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: assigned-users}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {pod-security.kubernetes.io/enforce: restricted}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations:
    - expression: object.spec.securityContext.runAsUser == 1000680000 && object.spec.securityContext.fsGroup == 1000680000
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: assigned-users}
spec: {policyName: assigned-users, validationActions: [Deny]}
---
# The chart recognises OpenShift by this API group.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: standins.security.openshift.io}
spec:
  group: security.openshift.io
  names: {kind: StandIn, plural: standins}
  scope: Cluster
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
