{{- if .Values.console.enabled }}
{{- $scheme := ternary "http" "https" (empty .Values.tls.secretName) -}}
# A session belongs to one broker.
apiVersion: v1
kind: Service
metadata:
  {{- include "tidemark.metadata" (list $ "-console") | nindent 2 }}
  annotations: { traefik.ingress.kubernetes.io/service.sticky.cookie: 'true' }
spec:
  sessionAffinity: ClientIP
  selector:
    {{- include "tidemark.selector" . | nindent 4 }}
    app.kubernetes.io/component: broker
  ports:
    - { name: {{ $scheme }}, port: 9293, targetPort: console, appProtocol: {{ $scheme }} }
{{- with .Values.console.ingress }}
{{- if .host }}
{{- $nginx := "nginx.ingress.kubernetes.io/" }}
{{- $defaults := dict (print $nginx "affinity") "cookie" (print $nginx "backend-protocol") (upper $scheme) (print $nginx "proxy-body-size") "2m" }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "tidemark.metadata" (list $ "-console") | nindent 2 }}
  annotations: {{ mergeOverwrite $defaults .annotations | toJson }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .tlsSecretName }}
  tls: [{ hosts: [{{ quote .host }}], secretName: {{ quote .tlsSecretName }} }]
  {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: { service: { name: {{ include "tidemark.name" $ }}-console, port: { number: 9293 } } }
{{- end }}
{{- end }}
{{- end }}
