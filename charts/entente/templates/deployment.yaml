{{- $namespaces := include "entente.brokerNamespaces" . | fromYaml -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "entente.operator" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "entente.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.operator.replicas }}
  selector:
    matchLabels:
      {{- include "entente.selectorLabels" . | nindent 6 }}
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      labels:
        {{- include "entente.labels" . | nindent 8 }}
        {{- with .Values.operator.podLabels }}
        {{- include "entente.further" (dict "of" "operator.podLabels" "map" .) | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: operator
        {{- with .Values.operator.podAnnotations }}
        {{- include "entente.further" (dict "of" "operator.podAnnotations" "map" .) | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "entente.serviceAccount" . }}
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 30
      securityContext:
        {{- include "entente.podSecurityContext" . | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.operator.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.operator.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.operator.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- if .Values.operator.affinity }}
        {{- toYaml .Values.operator.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "entente.selectorLabels" . | nindent 20 }}
        {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "entente.selectorLabels" . | nindent 14 }}
      containers:
        - name: operator
          image: {{ include "entente.image" . }}
          imagePullPolicy: {{ .Values.operator.image.pullPolicy }}
          command: [entente-operator, run]
          env:
            - name: ENTENTE_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: ENTENTE_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ENTENTE_BROKER_IMAGE
              value: {{ .Values.brokerImage | quote }}
            {{- with .Values.imagePullSecrets }}
            - name: ENTENTE_IMAGE_PULL_SECRETS
              {{- $names := list }}
              {{- range . }}{{ $names = append $names .name }}{{ end }}
              value: {{ join "," $names | quote }}
            {{- end }}
            {{- if include "entente.assignedUserIds" . }}
            - name: ENTENTE_ASSIGNED_USER_IDS
              value: "true"
            {{- end }}
            - name: ENTENTE_SERVICE_ACCOUNT
              value: {{ include "entente.serviceAccount" . | quote }}
            - name: ENTENTE_CLIENTS_ROLE
              value: {{ include "entente.operator" . }}-clients
            - name: ENTENTE_BROKER_NAMESPACES
              value: {{ ternary "*" (join "," $namespaces.names) $namespaces.everywhere | quote }}
            - name: ENTENTE_CLUSTER_DOMAIN
              value: {{ .Values.operator.clusterDomain | quote }}
            - name: ENTENTE_LOG
              value: {{ .Values.operator.log | quote }}
            - name: ENTENTE_LOG_FORMAT
              value: {{ .Values.operator.logFormat | quote }}
            - name: ENTENTE_LISTEN
              value: 0.0.0.0:8080
            - name: ENTENTE_RESYNC
              value: {{ .Values.operator.resync | quote }}
            {{- if and .Values.scaling.enabled .Values.scaling.podDeletionCost.namespaces }}
            - name: ENTENTE_POD_DELETION_COST_NAMESPACES
              value: {{ ternary "*" (join "," (uniq .Values.scaling.podDeletionCost.namespaces)) (has "*" .Values.scaling.podDeletionCost.namespaces) | quote }}
            {{- end }}
            {{- if not .Values.probes.enabled }}
            - name: ENTENTE_PROBES
              value: "false"
            {{- end }}
            {{- if not .Values.checks.enabled }}
            - name: ENTENTE_CHECKS
              value: "false"
            {{- end }}
            {{- if or .Values.metrics.objects (.Values.alerts).enabled }}
            - name: ENTENTE_OBJECT_METRICS
              value: "true"
            {{- end }}
            {{- if .Values.documents.serve }}
            - name: ENTENTE_DOCUMENTS
              value: "true"
            {{- end }}
            {{- if .Values.admission.enabled }}
            - name: ENTENTE_ADMISSION_LISTEN
              value: 0.0.0.0:8443
            - name: ENTENTE_ADMISSION_NAME
              value: {{ include "entente.admission" . }}
            - name: ENTENTE_ADMISSION_CERTIFICATES
              value: {{ ternary "given" "self-issued" .Values.admission.certManager.enabled }}
            {{- end }}
            {{- if .Values.keda.enabled }}
            - name: ENTENTE_KEDA_LISTEN
              value: 0.0.0.0:9443
            - name: ENTENTE_KEDA_NAME
              value: {{ include "entente.keda" . }}
            {{- end }}
            {{- with .Values.operator.otlpEndpoint }}
            - name: OTEL_EXPORTER_OTLP_ENDPOINT
              value: {{ . | quote }}
            {{- end }}
          ports:
            - name: http
              containerPort: 8080
            {{- if .Values.admission.enabled }}
            - name: admission
              containerPort: 8443
            {{- end }}
            {{- if .Values.keda.enabled }}
            - name: keda
              containerPort: 9443
            {{- end }}
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            {{- toYaml .Values.operator.resources | nindent 12 }}
          securityContext:
            {{- include "entente.securityContext" . | nindent 12 }}
