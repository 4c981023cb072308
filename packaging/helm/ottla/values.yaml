# docs/reference/chart.md explains these. The names, clusterId, voters, storage and the protocol of
# the internal listener cannot change after the installation. Any value may be null: a feature is
# then off, a list or map such as resources is empty, and a value that is needed has its default.

nameOverride: ""
fullnameOverride: "" # the name of the Service and the StatefulSet, such as kafka
commonLabels: {} # for all objects and pods
commonAnnotations: {}

image:
  registry: "" # if it is set, global.imageRegistry replaces it
  repository: ottla
  tag: "" # the chart's appVersion
  digest: "" # sha256:...
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets
imagePullSecrets: [] # the same; global.imagePullSecrets is added too

# replicas: 3 # 1, or at least 3; replicaCount is another name for it
voters: 0 # the first pods form the controller quorum; 0 means 3, or 1 with one replica
clusterId: "" # derived from the namespace and the release
clusterDomain: cluster.local

storage:
  size: 20Gi
  className: "" # the default StorageClass
  journal: # a second volume, for the journal; see docs/reference/disks.md#a-device-for-the-journal
    size: "" # such as 1Gi; no volume without it
    className: ""
    enabled: false # false moves the journal back to the first volume

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 2Gi}

# Broker keys, such as `log.retention.hours: 72`. With `ottla.retention.disk.percent: 70`, the
# largest topics lose their oldest records before the volume fills; see docs/reference/disks.md.
config: {}

rack:
  # Sets broker.rack to this label of the pod's node. It needs a ClusterRole that may get nodes.
  enabled: true
  label: topology.kubernetes.io/zone
  fetchFromFollower: false # a consumer with client.rack reads from the replica in that zone
  leaders: [] # the zones that should have the leaders, in order of preference

# How pods spread: `preferred`, or `required`, which leaves a pod pending instead.
spread:
  zones: preferred
  nodes: preferred

balance:
  enabled: true

upgrade:
  # An upgrade fails before it changes anything, unless all replicas are in sync.
  requireHealthy: true
  # How long a stopping pod may wait while a majority depends on it.
  terminationGracePeriodSeconds: 600

tls:
  enabled: false # without sasl, clients need a certificate
  secret: "" # with tls.crt, tls.key and ca.crt

sasl:
  enabled: false # SCRAM-SHA-512 and ACLs
  # The keys are user names and the values passwords: node, admin, each of `users`, and metrics for
  # the ServiceMonitor.
  secret: ""
  superUsers: [] # besides node and admin: user names, subjects of certificates, or Group:NAME

# Logins with tokens, beside those of `sasl`; see docs/reference/logins.md#oauth-and-openid-connect.
oauth:
  issuer: "" # such as https://login.example.com/realms/main
  audience: ""
  jwksUrl: "" # the default is the one that the issuer's discovery document names
  userClaim: "" # the default is sub
  groupsClaim: "" # such as groups
  consoleClientId: "" # a public client of the issuer, for the console's sign-in
  serviceAccounts: # port 9092 takes the tokens of pods, in place of those of the issuer above
    issuer: "" # in the output of: kubectl get --raw /.well-known/openid-configuration
    audience: "" # of their projected tokens; the default is the issuer
    jwksUrl: "" # the default is the API server's

# PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. The default follows from tls.enabled and sasl.enabled.
listeners:
  client: {protocol: ""} # port 9092; also for the console, metrics and the registry
  external: {protocol: ""}
  internal: {protocol: ""} # brokers, controllers and hooks

# The Service for bootstrapping, the console and the registry.
service:
  type: ClusterIP
  port: 9092
  labels: {}
  annotations: {}

# - {name: orders, partitions: 6, replicationFactor: 3, config: {retention.ms: 86400000}}
topics: []

# - name: shop
#   acls:
#     - {resource: topic, name: orders, operations: [Read, Write]}
#     - {resource: group, name: shop-, pattern: prefixed, operations: [Read]}
# With `oauth`, an entry may have `group` or `subject` in place of `name`, and then has no password:
# - {group: /shop/dev, acls: [...]}
# - {subject: "system:serviceaccount:shop:billing", acls: [...]}
users: []

# A Service for each pod, for clients outside Kubernetes. {id} stands for the pod's number.
external:
  enabled: false
  type: NodePort # or LoadBalancer, or ClusterIP behind one proxy that routes by TLS name
  host: "" # such as kafka-{id}.example.com; for NodePort the default is the node's IP address
  port: 9094 # for LoadBalancer and ClusterIP: the port of the Services, and the advertised one
  firstNodePort: 30094
  annotations: {}
  sourceRanges: [] # for LoadBalancer

console:
  allowedHosts: [] # further host names, such as that of an Ingress

registry:
  enabled: false # the Schema Registry on port 8081

mqtt:
  enabled: false # port 1883, or 8883 with TLS
  serviceType: ClusterIP

# For a load balancer that sends the PROXY protocol. No other peer can then use these listeners.
proxyProtocol:
  listeners: [] # external, mqtt or registry
  trusted: [] # addresses or CIDR ranges, as the pods see them

# The remote store, for tiered storage and backups. Set url or claim.
store:
  url: "" # s3://BUCKET/PREFIX or azure://CONTAINER/PREFIX
  account: "" # of Azure
  region: ""
  endpoint: ""
  secret: "" # with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AZURE_STORAGE_KEY, or AZURE_STORAGE_SAS_TOKEN
  claim: "" # a ReadWriteMany PersistentVolumeClaim
  backupIntervalHours: 0

# Fills a new cluster from a backup. A cluster that has had topics ignores it.
restore:
  enabled: false
  url: "" # the default is the store above, whose region, endpoint and secret apply here too
  backup: "" # the default is the newest
  acceptLoss: false
  noExpiry: false
  lastUpload: false

serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}

serviceAccount:
  create: true
  name: ""
  annotations: {}

rbac:
  create: true # the ClusterRole of `rack`

podDisruptionBudget:
  enabled: true

# The Jobs that run before and after a change.
hooks:
  annotations: {}
  podAnnotations: {} # such as linkerd.io/inject: disabled
  podLabels: {}
  resources: {} # the default requests 50m and 32Mi, with limits of 1 CPU and 256Mi

securityContext: {} # of containers; by default a read-only root, no capabilities, no escalation
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {} # podAntiAffinity replaces spread.nodes; hooks get nodeAffinity
topologySpreadConstraints: [] # these replace spread.zones; labelSelector defaults to the brokers
schedulerName: ""
extraEnv: []
extraEnvFrom: []
extraInitContainers: []
extraContainers: []
extraVolumes: []
extraVolumeMounts: []
