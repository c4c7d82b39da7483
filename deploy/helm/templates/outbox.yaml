{{- with .Values.outbox }}
{{- if .secretName }}
{{- $selector := set (include "tidemark.selector" $ | fromYaml) "app.kubernetes.io/component" "outbox" }}
{{- $brokers := list }}
{{- range until (min 3 $.Values.replicas | int) }}
  {{- $brokers = append $brokers (printf "%s-%d.%s:9290" (include "tidemark.name" $) (add1 .) (include "tidemark.domain" $)) }}
{{- end -}}
# The relays connect as an application does, without the certificate of the nodes.
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "tidemark.metadata" (list $ "-outbox") | nindent 2 }}
spec:
  replicas: {{ ternary 0 .replicas $.Values.offline }}
  selector: { matchLabels: {{ toJson $selector }} }
  template:
    metadata:
      labels: {{ merge (dict) $selector $.Values.podLabels | toJson }}
    spec:
      {{- include "tidemark.podSpec" $ | nindent 6 }}
      topologySpreadConstraints:
        - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: {{ toJson $selector }} } }
      containers:
        - name: relay
          {{- include "tidemark.container" $ | nindent 10 }}
          args:
            - outbox
            - relay
            - --brokers={{ join "," $brokers }}
            - --keep={{ .keep }}
            - --listen=[$(POD_IP)]:9292
            {{- if $.Values.tls.secretName }}
            - --tls-ca=/etc/tidemark/tls/ca.crt
            {{- end }}
            {{- if $.Values.auth.usersSecret }}
            - --command-config=/etc/tidemark/outbox/client.properties
            {{- end }}
          resources: {{ toJson .resources }}
          workingDir: /
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: DATABASE_URL, valueFrom: { secretKeyRef: { name: {{ quote .secretName }}, key: url } } }
          ports:
            - { name: relay, containerPort: 9292 }
          livenessProbe: { httpGet: { path: /healthz, port: relay }, timeoutSeconds: 5, failureThreshold: 6 }
          volumeMounts:
            - { name: outbox, mountPath: /etc/tidemark/outbox }
            {{- if $.Values.tls.secretName }}
            - { name: tls, mountPath: /etc/tidemark/tls }
            {{- end }}
      volumes:
        - { name: outbox, secret: { secretName: {{ quote .secretName }} } }
        {{- with $.Values.tls.secretName }}
        - { name: tls, secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] } }
        {{- end }}
{{- end }}
{{- end }}
