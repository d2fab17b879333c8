{{- /*
Stops an installation that could not work, and names all that is missing. It renders nothing.

Without a cluster to ask, as with `helm template` and Argo CD, every lookup is empty, and nothing is checked.
*/ -}}
{{- if and .Values.preflight .Release.IsInstall (lookup "v1" "Namespace" "" "kube-system") -}}
{{- $namespace := .Release.Namespace -}}
{{- $missing := list -}}

{{- range .Values.imagePullSecrets -}}
  {{- if not (lookup "v1" "Secret" $namespace .name) -}}
    {{- $missing = append $missing (printf "the Secret %s of imagePullSecrets: kubectl -n %s create secret docker-registry %s …" .name $namespace .name) -}}
  {{- end -}}
{{- end -}}

{{- $deletionCost := ternary .Values.scaling.podDeletionCost.namespaces list .Values.scaling.enabled -}}
{{- range $value, $names := dict "brokerNamespaces" .Values.brokerNamespaces "clients.namespaces" .Values.clients.namespaces "scaling.podDeletionCost.namespaces" $deletionCost -}}
  {{- range without $names $namespace -}}
    {{- if not (or (has "*" $names) (lookup "v1" "Namespace" "" .)) -}}
      {{- $missing = append $missing (printf "the namespace %s of %s: create it, or take it off the list" . $value) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- range list
  (list "metrics.serviceMonitor.enabled" .Values.metrics.serviceMonitor.enabled "monitoring.coreos.com/v1/ServiceMonitor" "the Prometheus operator")
  (list "metrics.podMonitor.enabled" (.Values.metrics.podMonitor).enabled "monitoring.coreos.com/v1/PodMonitor" "the Prometheus operator")
  (list "alerts.enabled" (.Values.alerts).enabled "monitoring.coreos.com/v1/PrometheusRule" "the Prometheus operator")
  (list "admission.certManager.enabled" (and .Values.admission.enabled .Values.admission.certManager.enabled) "cert-manager.io/v1/Certificate" "cert-manager")
-}}
  {{- if and (index . 1) (not ($.Capabilities.APIVersions.Has (index . 2))) -}}
    {{- $missing = append $missing (printf "%s: install it, or set %s=false" (index . 3) (index . 0)) -}}
  {{- end -}}
{{- end -}}

{{- /* Volumes of an earlier installation, and volumes that were made by hand, need no StorageClass. */ -}}
{{- $broker := .Values.defaultBroker -}}
{{- if and $broker.enabled (not $broker.spec.external) (not (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-broker-0" $broker.name))) -}}
  {{- $wanted := dig "storage" "storageClassName" "" $broker.spec -}}
  {{- $found := false -}}
  {{- $classes := list -}}
  {{- range (lookup "storage.k8s.io/v1" "StorageClass" "" "").items -}}
    {{- $classes = append $classes .metadata.name -}}
    {{- $marks := pick (.metadata.annotations | default dict) "storageclass.kubernetes.io/is-default-class" "storageclass.beta.kubernetes.io/is-default-class" -}}
    {{- $found = or $found (eq .metadata.name $wanted) (and (not $wanted) (has "true" (values $marks))) -}}
  {{- end -}}
  {{- if not $found -}}
    {{- range (lookup "v1" "PersistentVolume" "" "").items -}}
      {{- $found = or $found (and (eq .status.phase "Available") (eq (.spec.storageClassName | default "") $wanted)) -}}
    {{- end -}}
  {{- end -}}
  {{- if not $found -}}
    {{- $what := ternary "a default StorageClass" (printf "the StorageClass %s" $wanted) (empty $wanted) -}}
    {{- $remedy := ternary "there is none, so install a provisioner of volumes" (printf "set defaultBroker.spec.storage.storageClassName to %s" (join " or " $classes)) (empty $classes) -}}
    {{- $missing = append $missing (printf "%s: %s" $what $remedy) -}}
  {{- end -}}
{{- end -}}

{{- with $missing -}}
  {{- fail (printf "the cluster lacks\n- %s\n(preflight=false installs all the same.)" (join "\n- " .)) -}}
{{- end -}}
{{- end -}}
