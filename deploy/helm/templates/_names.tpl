{{/* Names, labels and ports. All names start with that of the release. */}}

{{- define "tidemark.name" -}}
{{ .Release.Name }}{{ if not (contains "tidemark" .Release.Name) }}-tidemark{{ end }}
{{- end }}

{{- define "tidemark.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Selectors and volume claims cannot be changed, so these labels have no version. */}}
{{- define "tidemark.selector" -}}
app.kubernetes.io/name: tidemark
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes the root context and the suffix of the name. */}}
{{- define "tidemark.metadata" -}}
{{- $ := first . -}}
name: {{ include "tidemark.name" $ }}{{ last . }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "tidemark.selector" $ | nindent 2 }}
  app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
{{- end }}

{{/* The ordinal of a pod is its node ID. */}}
{{- define "tidemark.voters" -}}
{{- $first := ternary 1001 1 .Values.controllers.separate -}}
{{ untilStep $first (add $first .Values.controllers.replicas | int) 1 | toJson }}
{{- end }}

{{/* One entry for each StatefulSet. */}}
{{- define "tidemark.pools" -}}
{{- $ports := dict "client" 9290 "peer" 9291 "http" 9292 }}
{{- if .Values.tls.secretName }}{{ $_ := set $ports "admin" 9294 }}{{ end }}
- component: broker
  suffix: ''
  ids: {{ untilStep 1 (add1 .Values.replicas | int) 1 | toJson }}
  ports: {{ merge (dict "kafka" 9092) $ports | toJson }}
  resources: {{ toJson .Values.resources }}
  storage: {{ toJson .Values.storage }}
{{- if .Values.controllers.separate }}
- component: controller
  suffix: -controller
  ids: {{ include "tidemark.voters" . }}
  ports: {{ toJson $ports }}
  resources: {{ toJson .Values.controllers.resources }}
  storage: {{ toJson .Values.controllers.storage }}
{{- end }}
{{- end }}
