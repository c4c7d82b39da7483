# docs/operations/kubernetes.md explains these values. Unknown ones are rejected.

image:
  # Required: where you have pushed the image of deploy/Dockerfile.
  repository: ''
  # Default: the version of the chart.
  tag: ''
  pullPolicy: IfNotPresent
  # For example [{ name: registry }].
  pullSecrets: []

# The number of brokers. Change it with `helm upgrade`, which moves the partitions.
replicas: 3

controllers:
  # The number of voters, and whether they have pods of their own instead of being the first brokers. Neither can be changed later.
  replicas: 3
  separate: false
  # For separate controllers.
  resources:
    requests: { cpu: 250m }
    limits: { memory: 1Gi }
  storage: { size: 5Gi, className: '' }

# The heap and the buffers follow the memory limit. A broker uses little more than one core.
resources:
  requests: { cpu: 500m }
  limits: { memory: 2Gi }

# The volume of each broker. An empty className selects the default class. The chart never deletes a volume.
storage: { size: 20Gi, className: '' }

# Settings of all nodes, for example { log.retention.hours: 72 }: docs/reference/configuration.md.
config: {}

spread:
  # `required` needs a Kubernetes node for each broker. With `preferred`, one machine can hold all replicas of a partition.
  hosts: required
  # `required` needs rack.label on the Kubernetes nodes.
  zones: preferred

rack:
  # The label of the pod, or else of its Kubernetes node, that becomes broker.rack.
  label: topology.kubernetes.io/zone
  # Creates a ClusterRole with which the init container can get nodes.
  readNode: true

scaling:
  # What each broker sends and receives per second in a scale-down. It must exceed the write rate. Empty for no limit.
  throttle: 50MiB

# Reject an upgrade that would restart a pod while the cluster cannot do without it.
requireHealthy: true

tls:
  # A Secret with tls.crt, tls.key and ca.crt. Enables TLS for clients, the console and between nodes.
  secretName: ''

auth:
  # A Secret with user names as keys and passwords as values. Enables SCRAM and ACLs. Needs TLS.
  usersSecret: ''
  # The names of users who need no ACLs.
  superUsers: []
  # Allow external access and the Ingress of the console without users.
  allowAnonymous: false

# Applied after each install and upgrade: docs/reference/manifest.md. It can also have namespaces, groups, bindings and cron.
definitions:
  topics: []
  queues: []
  acls: []
  quotas: []
# Delete what `tidemark topic apply --prune` deletes, and users that are not in auth.usersSecret. Topics and queues are never deleted.
prune: false
# The topics whose settings may change in a way that can lose records, such as a shorter retention. Empty it after that upgrade.
allowDataLoss: []

external:
  enabled: false
  # NodePort or LoadBalancer. There is a Service for each broker, and one for the first connection.
  type: NodePort
  # Required: the host at which clients reach a broker. {id} is its ID, and {hostIP} the address of its Kubernetes node.
  host: ''
  # The node ports for the first connection. Each broker adds its ID. Load balancers use the ports 9094 and 9295.
  nodePorts: { kafka: 31100, client: 31200 }
  # For the Services. {id} is the ID of the broker, or `bootstrap`.
  annotations: {}
  loadBalancerSourceRanges: []

console:
  enabled: false
  # Names in the browser's address, besides localhost, the Service and the host of the Ingress.
  allowedHosts: []
  ingress:
    # Creates an Ingress. It must keep a browser on one broker; the annotations for ingress-nginx and Traefik are set.
    host: ''
    className: ''
    tlsSecretName: ''
    annotations: {}

# Resources of the Prometheus Operator.
monitoring:
  podMonitor: false
  alerts: false
  interval: 15s
  # The labels by which your Prometheus selects them.
  labels: {}

tieredStorage:
  # Enables it: s3://bucket/prefix. Use a prefix of its own for each cluster.
  url: ''
  # For stores other than Amazon S3.
  endpoint: ''
  region: ''
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Not needed if the service account has a role.
  credentialsSecret: ''
  # A Secret whose key `secret` encrypts the passwords in backups (remote.backup.secret). Keep a copy outside of the cluster.
  backupSecret: ''

# Relays for the outbox in a PostgreSQL database: docs/guides/outbox.md.
outbox:
  # Enables them: a Secret whose key `url` names the database. With auth.usersSecret, its key `client.properties` has their login.
  secretName: ''
  replicas: 2
  # How long sent rows are kept for `tidemark outbox resend`.
  keep: 1d
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 512Mi }

serviceAccount:
  # For example eks.amazonaws.com/role-arn.
  annotations: {}

# The pods mount their volumes but run no server: docs/operations/backup.md.
offline: false

# Default: derived from the namespace and the release. Set it to restore volumes under other names.
clusterId: ''
clusterDomain: cluster.local

# Must exceed controlled.shutdown.timeout.ms.
terminationGracePeriodSeconds: 60
# How long a pod is ready before the next one is restarted. Clients reconnect in this time.
minReadySeconds: 10

# On OpenShift, the three IDs are left out, because it assigns its own.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise Kubernetes visits every file at each start.
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: { type: RuntimeDefault }

# For the pods of nodes and hooks.
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ''

# For the pods of nodes.
podAnnotations: {}
nodeAffinity: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

hooks:
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 512Mi }
  # For example, to disable a sidecar that would keep the Job from completing.
  podAnnotations: {}
