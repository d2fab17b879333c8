{{- /* What a Broker is made of, in the namespaces where Brokers may run and nowhere else. */ -}}
{{- define "entente.brokerRules" -}}
# No delete: Kubernetes' garbage collection takes what belongs to a deleted Broker.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch]
- apiGroups: [""]
  resources: [configmaps, secrets, services]
  verbs: [get, list, watch, create, patch]
# The Service for clients outside the cluster goes when spec.externalAccess does.
- apiGroups: [""]
  resources: [services]
  verbs: [delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, list, watch, create, patch]
# patch: the label by which the client Service takes a node in. Whoever may patch the StatefulSets may do as much already.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, patch]
# A change restarts nodes one by one. By eviction, so that the PodDisruptionBudget has the last word.
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# Why a pod is not created is told by Events alone.
- apiGroups: [""]
  resources: [events]
  verbs: [list]
# storage.size grows by a patch of the volume claims.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, patch]
{{- end -}}
{{- $namespaces := include "entente.brokerNamespaces" . | fromYaml -}}
{{- if $namespaces.everywhere }}
# brokerNamespaces holds "*": every Secret of the cluster can be read and written.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "entente.operator" . }}-brokers
  labels:
    {{- include "entente.labels" . | nindent 4 }}
rules:
  {{- include "entente.brokerRules" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "entente.operator" . }}-brokers
  labels:
    {{- include "entente.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "entente.operator" . }}-brokers
subjects:
  - kind: ServiceAccount
    name: {{ include "entente.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- else }}
{{- range $namespaces.names }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "entente.operator" $ }}-brokers
  namespace: {{ . }}
  labels:
    {{- include "entente.labels" $ | nindent 4 }}
rules:
  {{- include "entente.brokerRules" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "entente.operator" $ }}-brokers
  namespace: {{ . }}
  labels:
    {{- include "entente.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "entente.operator" $ }}-brokers
subjects:
  - kind: ServiceAccount
    name: {{ include "entente.serviceAccount" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
