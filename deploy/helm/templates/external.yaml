{{- $external := .Values.external }}
{{- if $external.enabled }}
{{- /* Number 0 is the Service for the first connection. */}}
{{- range $id := until (add1 .Values.replicas | int) }}
{{- $label := ternary "bootstrap" (toString $id) (eq $id 0) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "tidemark.metadata" (list $ (print "-external-" $label)) | nindent 2 }}
  {{- with $external.annotations }}
  annotations: {{ toJson . | replace "{id}" $label }}
  {{- end }}
spec:
  type: {{ $external.type }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- if eq $id 0 }}
  selector:
    {{- include "tidemark.selector" $ | nindent 4 }}
    app.kubernetes.io/component: broker
  {{- else }}
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: {{ include "tidemark.name" $ }}-{{ $id }} }
  {{- end }}
  ports:
    {{- range $protocol, $port := dict "kafka" 9094 "client" 9295 }}
    - name: {{ $protocol }}
      port: {{ $port }}
      targetPort: {{ $protocol }}-external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add (get $external.nodePorts $protocol) $id }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
