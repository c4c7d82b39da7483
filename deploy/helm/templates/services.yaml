{{- $name := include "tidemark.name" . -}}
# For the first connection of a client.
apiVersion: v1
kind: Service
metadata: {{- include "tidemark.metadata" (list $ "") | nindent 2 }}
spec:
  selector:
    {{- include "tidemark.selector" . | nindent 4 }}
    app.kubernetes.io/component: broker
  ports:
    - { name: kafka, port: 9092, appProtocol: tcp }
    - { name: client, port: 9290, appProtocol: tcp }
---
# The governing Service of the StatefulSets. The named port leaves out the pods of hooks.
apiVersion: v1
kind: Service
metadata: {{- include "tidemark.metadata" (list $ "-pods") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "tidemark.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 9292, targetPort: http }
{{- range $pool := include "tidemark.pools" . | fromYamlArray }}
{{- range .ids }}
---
# The advertised address of a node. It must work before the node is ready, and while it shuts down.
apiVersion: v1
kind: Service
metadata: {{- include "tidemark.metadata" (list $ (print $pool.suffix "-" .)) | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: {{ $name }}{{ $pool.suffix }}-{{ . }} }
  ports:
    {{- range $port, $number := $pool.ports }}
    - { name: {{ $port }}, port: {{ $number }}, appProtocol: tcp }
    {{- end }}
{{- end }}
{{- end }}
