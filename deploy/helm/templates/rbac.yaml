{{- $name := include "tidemark.name" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "tidemark.metadata" (list $ "") | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
{{- if .Values.rack.readNode }}
{{- /* These resources have no namespace, so their name includes it. */}}
{{- $role := print "tidemark:" .Release.Namespace ":" $name | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- include "tidemark.selector" . | nindent 4 }}
rules: [{ apiGroups: [''], resources: [nodes], verbs: [get] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- include "tidemark.selector" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }} }]
{{- end }}
