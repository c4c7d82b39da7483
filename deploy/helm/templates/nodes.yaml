{{- $name := include "tidemark.name" . -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "tidemark.metadata" (list $ "") | nindent 2 }}
data: {{- include "tidemark.files" . | nindent 2 }}
{{- range include "tidemark.pools" . | fromYamlArray }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "tidemark.metadata" (list $ .suffix) | nindent 2 }}
  annotations: { tidemark/storage: {{ toJson .storage | quote }} }
spec:
  replicas: {{ len .ids }}
  ordinals: { start: {{ first .ids }} }
  serviceName: {{ $name }}-pods
  {{- /* No pod is ready without a quorum, so they must start together. Updates still replace one at a time. */}}
  podManagementPolicy: Parallel
  minReadySeconds: {{ $.Values.minReadySeconds }}
  selector:
    matchLabels:
      {{- include "tidemark.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ .component }}
  template: {{- include "tidemark.pod" (list $ .) | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .storage.size }} } }
        {{- with .storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "tidemark.metadata" (list $ .suffix) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "tidemark.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ .component }}
{{- end }}
