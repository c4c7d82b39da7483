{{/* The input of `tidemark kubernetes`: packages/cli/src/commands/kubernetes/release.ts. JSON keeps large numbers out of exponent notation. */}}

{{- define "tidemark.config" -}}
{{- $name := include "tidemark.name" . }}
{{- $config := dict }}
{{- with .Values.auth.superUsers }}
  {{- $_ := set $config "super.users" (print "User:" (join ";User:" .)) }}
{{- end }}
{{- if .Values.console.enabled }}
  {{- $short := print $name "-console." .Release.Namespace }}
  {{- $hosts := list (print $name "-console") $short (print $short ".svc") (print $short ".svc." .Values.clusterDomain) .Values.console.ingress.host }}
  {{- $_ := set $config "console.allowed.hosts" (concat $hosts .Values.console.allowedHosts | compact | join ",") }}
{{- end }}
{{- with .Values.tieredStorage }}
  {{- range $setting, $value := dict "url" .url "s3.endpoint" .endpoint "s3.region" .region }}
    {{- if $value }}{{ $_ := set $config (print "remote.log.storage." $setting) $value }}{{ end }}
  {{- end }}
{{- end }}
{{- range $setting, $value := .Values.config }}
  {{- if hasKey $config $setting }}
    {{- fail (printf "config has %s, which the chart derives from other values. Remove it from config." $setting) }}
  {{- end }}
  {{- $_ := set $config $setting $value }}
{{- end }}
{{- toJson $config }}
{{- end }}

{{- define "tidemark.node" -}}
{{- $name := include "tidemark.name" . -}}
name: {{ $name }}
domain: {{ include "tidemark.domain" . }}
{{- /* The same after a reinstall. It depends on the layout, so that brokers never join new controllers that do not know their data. */}}
clusterId: {{ .Values.clusterId | default (print .Release.Namespace "." $name (ternary ".separate" "" .Values.controllers.separate)) | quote }}
voters: {{ include "tidemark.voters" . }}
hasSeparateControllers: {{ .Values.controllers.separate }}
replicationFactor: {{ min 3 .Values.replicas }}
hasAuthentication: {{ ne .Values.auth.usersSecret "" }}
hasConsole: {{ .Values.console.enabled }}
config: {{ include "tidemark.config" . }}
{{- if .Values.tls.secretName }}
tlsDirectory: /etc/tidemark/tls
{{- end }}
{{- if .Values.rack.readNode }}
rackNodeLabel: {{ .Values.rack.label | quote }}
{{- end }}
{{- if .Values.external.enabled }}
{{- $isNodePort := eq .Values.external.type "NodePort" }}
external:
  host: {{ .Values.external.host | quote }}
  kafkaPort: {{ ternary .Values.external.nodePorts.kafka 9094 $isNodePort }}
  clientPort: {{ ternary .Values.external.nodePorts.client 9295 $isNodePort }}
  portStep: {{ ternary 1 0 $isNodePort }}
{{- end }}
{{- end }}

{{- define "tidemark.release" -}}
{{- $pods := "" }}
{{- range include "tidemark.pools" . | fromYamlArray }}{{ $pods = print $pods (include "tidemark.pod" (list $ .)) }}{{ end -}}
brokers: {{ .Values.replicas }}
node: {{- include "tidemark.node" . | nindent 2 }}
podChecksum: {{ sha256sum $pods | quote }}
isOffline: {{ .Values.offline }}
terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
requireHealthy: {{ .Values.requireHealthy }}
throttle: {{ .Values.scaling.throttle | quote }}
definitions: {{ toJson .Values.definitions }}
prune: {{ .Values.prune }}
allowDataLoss: {{ toJson .Values.allowDataLoss }}
{{- if .Values.auth.usersSecret }}
usersDirectory: /etc/tidemark/users
{{- end }}
{{- end }}

{{- define "tidemark.files" -}}
release.json: |
  {{- include "tidemark.release" . | fromYaml | toPrettyJson | nindent 2 }}
client.properties: |
  {{- if .Values.tls.secretName }}
  security.protocol=SSL
  ssl.keystore.location=/etc/tidemark/tls/tls.crt
  ssl.keystore.key.location=/etc/tidemark/tls/tls.key
  ssl.truststore.location=/etc/tidemark/tls/ca.crt
  {{- else }}
  security.protocol=PLAINTEXT
  {{- end }}
{{- end }}
