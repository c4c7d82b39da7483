{{- $job := print .Release.Namespace "/" (include "tidemark.name" .) }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "tidemark.metadata" (list $ "") | nindent 2 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "tidemark.selector" . | nindent 6 }}
  podMetricsEndpoints:
    {{- range list "http" "relay" }}
    - port: {{ . }}
      interval: {{ $.Values.monitoring.interval }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ quote $job }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
    {{- end }}
{{- end }}
{{- if .Values.monitoring.alerts }}
{{- /* One Prometheus scrapes many programs and clusters, so every metric of an alert is restricted to this release. */}}
{{- $alerts := .Files.Get "generated/alerts.yml" | fromYaml }}
{{- range $alerts.groups }}
  {{- range .rules }}
    {{- $expr := regexReplaceAll `\b((?:tidemark|kafka|process|nodejs)_\w+)(?:\{([^}]*)\})?` .expr `${1}{job="tidemark",${2}}` }}
    {{- $_ := set . "expr" ($expr | replace ",}" "}" | replace `job="tidemark"` (printf "job=%q" $job)) }}
    {{- $_ := merge .labels (dict "job" $job "namespace" $.Release.Namespace) }}
  {{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "tidemark.metadata" (list $ "") | nindent 2 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec: {{- toYaml $alerts | nindent 2 }}
{{- end }}
