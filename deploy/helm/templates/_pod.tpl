{{/* What the pods of nodes and hooks have in common. */}}
{{- define "tidemark.podSpec" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- /* Full names are resolved without trying the search domains first. */}}
dnsConfig: { options: [{ name: ndots, value: '2' }] }
{{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
securityContext: {{ omit .Values.podSecurityContext "runAsUser" "runAsGroup" "fsGroup" | toJson }}
{{- else }}
securityContext: {{ toJson .Values.podSecurityContext }}
{{- end }}
{{- range $field, $value := set (pick .Values "nodeSelector" "tolerations" "priorityClassName") "imagePullSecrets" .Values.image.pullSecrets }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "tidemark.container" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Lets `tidemark` commands reach the cluster as a super user. */}}
{{- define "tidemark.commandEnv" -}}
{{- $brokers := list }}
{{- range until (min 3 .Values.replicas | int) }}
  {{- $brokers = append $brokers (printf "%s-%d.%s:%d" (include "tidemark.name" $) (add1 .) (include "tidemark.domain" $) (ternary 9290 9294 (empty $.Values.tls.secretName))) }}
{{- end -}}
- { name: TIDEMARK_BROKERS, value: {{ join "," $brokers | quote }} }
- { name: TIDEMARK_COMMAND_CONFIG, value: /etc/tidemark/release/client.properties }
{{- end }}

{{/* The pod of a node. Takes the root context and a pool. From three brokers on, it does not depend on their number, so scaling restarts no pod. */}}
{{- define "tidemark.pod" -}}
{{- $ := first . }}
{{- $pool := last . }}
{{- $name := include "tidemark.name" $ }}
{{- $selector := set (include "tidemark.selector" $ | fromYaml) "app.kubernetes.io/component" $pool.component }}
{{- $sameHost := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $selector) -}}
metadata:
  labels: {{ merge (dict) $selector $.Values.podLabels | toJson }}
  annotations:
    {{- /* A cloud role in the annotations of the service account applies only to new pods. */}}
    checksum/settings: {{ print (include "tidemark.node" $) (toJson $.Values.serviceAccount) | sha256sum | quote }}
    kubectl.kubernetes.io/default-container: tidemark
    {{- with $.Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- include "tidemark.podSpec" $ | nindent 2 }}
  serviceAccountName: {{ $name }}
  terminationGracePeriodSeconds: {{ ternary 1 $.Values.terminationGracePeriodSeconds $.Values.offline }}
  topologySpreadConstraints:
    - topologyKey: {{ $.Values.rack.label | quote }}
      maxSkew: 1
      whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq $.Values.spread.zones "required") }}
      labelSelector: { matchLabels: {{ toJson $selector }} }
  affinity:
    {{- with $.Values.nodeAffinity }}
    nodeAffinity: {{ toJson . }}
    {{- end }}
    podAntiAffinity:
      {{- if eq $.Values.spread.hosts "required" }}
      requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $sameHost }}]
      {{- end }}
      preferredDuringSchedulingIgnoredDuringExecution:
        - { weight: 100, podAffinityTerm: {{ toJson $sameHost }} }
        {{- /* An even spread of five brokers could still put two of three voters in one zone. */}}
        - weight: 100
          podAffinityTerm:
            topologyKey: {{ $.Values.rack.label | quote }}
            labelSelector:
              matchLabels: {{ toJson $selector }}
              matchExpressions:
                - { key: apps.kubernetes.io/pod-index, operator: In, values: {{ include "tidemark.voters" $ | fromJsonArray | toStrings | toJson }} }
  initContainers:
    - name: init
      {{- include "tidemark.container" $ | nindent 6 }}
      args: [kubernetes, init, /etc/tidemark/release/release.json, /etc/tidemark/node/server.properties]
      resources: {{ toJson $pool.resources }}
      env:
        - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
        - { name: POD_RACK, valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ $.Values.rack.label }}']" } } }
        - { name: HOST_IP, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }
        - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
      {{- /* The image's own directory is closed to other user IDs. */}}
      workingDir: /
      volumeMounts:
        - { name: release, mountPath: /etc/tidemark/release }
        - { name: node, mountPath: /etc/tidemark/node }
        {{- if $.Values.tls.secretName }}
        - { name: tls, mountPath: /etc/tidemark/tls }
        {{- end }}
        {{- if $.Values.rack.readNode }}
        - { name: api, mountPath: /etc/tidemark/api }
        {{- end }}
  containers:
    - name: tidemark
      {{- include "tidemark.container" $ | nindent 6 }}
      {{- if $.Values.offline }}
      command: [sleep, infinity]
      {{- else }}
      args: [server, --config, /etc/tidemark/node/server.properties]
      readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 2, timeoutSeconds: 3, failureThreshold: 2 }
      {{- /* /healthz also passes during a long recovery, and without a quorum. */}}
      livenessProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 9 }
      {{- end }}
      resources: {{ toJson $pool.resources }}
      ports:
        {{- range $port, $number := $pool.ports }}
        - { name: {{ $port }}, containerPort: {{ $number }} }
        {{- end }}
        {{- if and (eq $pool.component "broker") $.Values.console.enabled }}
        - { name: console, containerPort: 9293 }
        {{- end }}
        {{- if and (eq $pool.component "broker") $.Values.external.enabled }}
        - { name: kafka-external, containerPort: 9094 }
        - { name: client-external, containerPort: 9295 }
        {{- end }}
      env:
        {{- include "tidemark.commandEnv" $ | nindent 8 }}
        {{- if and (eq $pool.component "broker") $.Values.tieredStorage.credentialsSecret }}
        {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
        - { name: {{ . }}, valueFrom: { secretKeyRef: { name: {{ quote $.Values.tieredStorage.credentialsSecret }}, key: {{ . }} } } }
        {{- end }}
        {{- end }}
        {{- if and (eq $pool.component "broker") $.Values.tieredStorage.backupSecret }}
        - { name: TIDEMARK_REMOTE_BACKUP_SECRET, valueFrom: { secretKeyRef: { name: {{ quote $.Values.tieredStorage.backupSecret }}, key: secret } } }
        {{- end }}
        {{- with $.Values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      volumeMounts:
        - { name: data, mountPath: /var/lib/tidemark }
        - { name: tmp, mountPath: /tmp }
        - { name: release, mountPath: /etc/tidemark/release }
        - { name: node, mountPath: /etc/tidemark/node, readOnly: true }
        {{- if $.Values.tls.secretName }}
        {{- /* As a folder, because Kubernetes does not update files with a subPath. */}}
        - { name: tls, mountPath: /etc/tidemark/tls }
        {{- end }}
        {{- with $.Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    - { name: node, emptyDir: {} }
    - { name: release, configMap: { name: {{ $name }} } }
    {{- with $.Values.tls.secretName }}
    - { name: tls, secret: { secretName: {{ quote . }} } }
    {{- end }}
    {{- if $.Values.rack.readNode }}
    - name: api
      projected:
        sources:
          - serviceAccountToken: { path: token, expirationSeconds: 600 }
          - configMap: { name: kube-root-ca.crt }
    {{- end }}
    {{- with $.Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
