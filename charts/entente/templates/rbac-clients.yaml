{{- /* The Secrets of Clients, in the namespaces where Clients may have one and nowhere else. */ -}}
{{- define "entente.clientRules" -}}
# By name: no list and no watch, so that no Secret is read that was not asked for. Before each write its owner is checked.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, create, patch, delete]
{{- end -}}
{{- $names := .Values.clients.namespaces | default (list .Release.Namespace) }}
# It allows nothing until it is bound. A team binds it in its own namespace to have Clients there.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "entente.operator" . }}-clients
  labels:
    {{- include "entente.labels" . | nindent 4 }}
rules:
  {{- include "entente.clientRules" . | nindent 2 }}
{{- if has "*" $names }}
---
# clients.namespaces holds "*": every Secret of the cluster can be read and written by its name.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "entente.operator" . }}-clients
  labels:
    {{- include "entente.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "entente.operator" . }}-clients
subjects:
  - kind: ServiceAccount
    name: {{ include "entente.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- else }}
{{- range uniq $names }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "entente.operator" $ }}-clients
  namespace: {{ . }}
  labels:
    {{- include "entente.labels" $ | nindent 4 }}
rules:
  {{- include "entente.clientRules" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "entente.operator" $ }}-clients
  namespace: {{ . }}
  labels:
    {{- include "entente.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "entente.operator" $ }}-clients
subjects:
  - kind: ServiceAccount
    name: {{ include "entente.serviceAccount" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
