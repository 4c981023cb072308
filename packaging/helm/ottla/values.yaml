# docs/kubernetes.md explains these. clusterId, voters, tls.enabled, sasl.enabled and storage
# cannot change after the installation.

image:
  repository: ottla
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

replicas: 3 # 1, or at least 3
voters: 0 # the first pods form the controller quorum; 0 means 3, or 1 with one replica
clusterId: "" # derived from the namespace and the release
clusterDomain: cluster.local

storage:
  size: 20Gi
  className: "" # the default StorageClass

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 2Gi}

# Broker keys, such as `log.retention.hours: 72`.
config: {}

rack:
  # Sets broker.rack to this label of the pod's node. It needs a ClusterRole that may get nodes.
  enabled: true
  label: topology.kubernetes.io/zone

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

# - {name: orders, partitions: 6, replicationFactor: 3, config: {retention.ms: 86400000}}
topics: []

# - name: shop
#   acls:
#     - {resource: topic, name: orders, operations: [Read, Write]}
#     - {resource: group, name: shop-, pattern: prefixed, operations: [Read]}
users: []

# A Service for each pod, for clients outside Kubernetes. {id} stands for the pod's number.
external:
  enabled: false
  type: NodePort # or LoadBalancer, on port 9094
  host: "" # such as kafka-{id}.example.com; for NodePort the default is the node's IP address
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

# The remote store, for tiered storage and backups. Set url or claim.
store:
  url: "" # s3://BUCKET/PREFIX
  region: ""
  endpoint: ""
  secret: "" # with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  claim: "" # a ReadWriteMany PersistentVolumeClaim
  backupIntervalHours: 0

serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}

serviceAccount:
  annotations: {}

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
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
