{{- $name := include "tidemark.name" . -}}
# While `prepare` runs, the regular ConfigMap still describes the installed release. It compares the two without access to the Kubernetes API.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tidemark.metadata" (list $ "-next") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: '-1'
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data: {{- include "tidemark.files" . | nindent 2 }}
{{- range $hook, $phase := dict "prepare" "pre" "reconcile" "post" }}
{{- $isBefore := eq $phase "pre" }}
{{- if or $isBefore (not $.Values.offline) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "tidemark.metadata" (list $ (print "-" $hook)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $phase }}-install,{{ $phase }}-upgrade,{{ $phase }}-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- /* The command retries by itself. Only a pod that was killed or evicted is replaced. */}}
  backoffLimit: 2
  podFailurePolicy:
    rules:
      - { action: Ignore, onPodConditions: [{ type: DisruptionTarget, status: 'True' }] }
      - { action: FailJob, onExitCodes: { containerName: {{ $hook }}, operator: In, values: [1, 2, 3, 4] } }
  {{- /* Helm leaves the Job running after its timeout, and even after an uninstall. */}}
  activeDeadlineSeconds: 86400
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ merge (dict "app.kubernetes.io/component" "hook") (include "tidemark.selector" $ | fromYaml) $.Values.podLabels | toJson }}
      annotations: {{ toJson $.Values.hooks.podAnnotations }}
    spec:
      {{- include "tidemark.podSpec" $ | nindent 6 }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 2
      containers:
        - name: {{ $hook }}
          {{- include "tidemark.container" $ | nindent 10 }}
          args: [kubernetes, {{ $hook }}, /etc/tidemark/release/release.json{{ if $isBefore }}, /etc/tidemark/installed/release.json{{ end }}]
          resources: {{ toJson $.Values.hooks.resources }}
          workingDir: /
          env:
            {{- include "tidemark.commandEnv" $ | nindent 12 }}
            {{- range $.Values.extraEnv }}
            {{- if and $isBefore (hasPrefix "TIDEMARK_" .name) }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
          volumeMounts:
            - { name: release, mountPath: /etc/tidemark/release }
            {{- if $isBefore }}
            - { name: installed, mountPath: /etc/tidemark/installed }
            {{- end }}
            {{- if $.Values.tls.secretName }}
            - { name: tls, mountPath: /etc/tidemark/tls }
            {{- end }}
            {{- if $.Values.auth.usersSecret }}
            - { name: users, mountPath: /etc/tidemark/users }
            {{- end }}
      volumes:
        - { name: release, configMap: { name: {{ $name }}{{ if $isBefore }}-next{{ end }} } }
        {{- if $isBefore }}
        - { name: installed, configMap: { name: {{ $name }}, optional: true } }
        {{- end }}
        {{- with $.Values.tls.secretName }}
        - { name: tls, secret: { secretName: {{ quote . }}, optional: {{ $isBefore }} } }
        {{- end }}
        {{- with $.Values.auth.usersSecret }}
        - { name: users, secret: { secretName: {{ quote . }}, optional: {{ $isBefore }} } }
        {{- end }}
{{- end }}
{{- end }}
