{{- /* Rules that involve several values. The schema checks single values, and the hook `prepare` checks the settings. */}}
{{- $name := include "tidemark.name" . }}
{{- with .Values }}
{{- if not .image.repository }}
  {{- fail "image.repository is empty. Build deploy/Dockerfile, push the image to your registry, and name it here." }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,40}$" $name) }}
  {{- fail (printf "The name %s must start with a letter and have at most 41 letters, digits and hyphens. Choose another release name." $name) }}
{{- end }}
{{- if and (not .controllers.separate) (lt (int .replicas) (int .controllers.replicas)) }}
  {{- fail (printf "replicas is %v, but the first %v brokers are the controllers. Raise it, or install a new cluster with controllers.replicas=1." .replicas .controllers.replicas) }}
{{- end }}
{{- range concat (.definitions.topics | default list) (.definitions.queues | default list) }}
  {{- if gt (int .replicas) (int $.Values.replicas) }}
    {{- fail (printf "definitions gives %s %v replicas, but there are only %v brokers. Raise replicas." .name .replicas $.Values.replicas) }}
  {{- end }}
{{- end }}
{{- range $setting, $value := .config }}
  {{- if and $value (regexMatch `\.(password|passphrase|secret|secret\.access\.key|jaas\.config)$` $setting) }}
    {{- fail (printf "config has the secret %s, but is stored in a ConfigMap. Set TIDEMARK_%s in extraEnv with a secretKeyRef." $setting ($setting | replace "_" "__" | replace "-" "___" | replace "." "_" | upper)) }}
  {{- end }}
{{- end }}
{{- if and .auth.usersSecret (not .tls.secretName) }}
  {{- fail "auth.usersSecret needs tls.secretName: without TLS, any pod could connect as a node and act as any user." }}
{{- end }}
{{- if and (or .definitions.acls .auth.superUsers) (not .auth.usersSecret) (not (hasKey .config "authorizer.class.name")) }}
  {{- fail "ACLs and super users have no effect without authentication. Set auth.usersSecret." }}
{{- end }}
{{- if and (or .external.enabled .console.ingress.host) (not .auth.usersSecret) (not .auth.allowAnonymous) }}
  {{- fail "Anyone who reaches the external ports or the Ingress could administer the cluster. Set auth.usersSecret, or auth.allowAnonymous=true." }}
{{- end }}
{{- if and .console.ingress.host (not .console.enabled) }}
  {{- fail "console.ingress.host needs console.enabled=true." }}
{{- end }}
{{- if and .monitoring.alerts (not .monitoring.podMonitor) }}
  {{- fail "monitoring.alerts needs monitoring.podMonitor=true, because the alerts select its job label." }}
{{- end }}
{{- if and (values .tieredStorage | compact) (not .tieredStorage.url) }}
  {{- fail "tieredStorage.url is empty. Set it to s3://bucket/prefix." }}
{{- end }}
{{- if .external.enabled }}
  {{- if and .external.loadBalancerSourceRanges (ne .external.type "LoadBalancer") }}
    {{- fail "external.loadBalancerSourceRanges does not protect node ports. Set external.type=LoadBalancer, or remove it and use a firewall." }}
  {{- end }}
  {{- if not .external.host }}
    {{- fail "external.host is empty. Set the host at which clients reach a broker, such as broker-{id}.example.com or {hostIP}." }}
  {{- end }}
  {{- if and (eq .external.type "LoadBalancer") (not (contains "{id}" .external.host)) }}
    {{- fail "external.host must contain {id}, because each broker has its own load balancer." }}
  {{- end }}
  {{- $distance := sub .external.nodePorts.kafka .external.nodePorts.client }}
  {{- if le (max $distance (sub 0 $distance)) (int64 .replicas) }}
    {{- fail (printf "The external.nodePorts overlap. They must be more than %v apart." .replicas) }}
  {{- end }}
{{- end }}
{{- end }}
{{- /* Kubernetes would reject this after Helm has changed the other resources. */}}
{{- range include "tidemark.pools" . | fromYamlArray }}
  {{- $storage := .storage }}
  {{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace (print $name .suffix) }}
    {{- if ne (dig "metadata" "annotations" "tidemark/storage" "" .) (toJson $storage) }}
      {{- fail (printf "An upgrade cannot change the storage of the StatefulSet %s. See docs/operations/kubernetes.md#larger-volumes." .metadata.name) }}
    {{- end }}
  {{- end }}
{{- end }}
