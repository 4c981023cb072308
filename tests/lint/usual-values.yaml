# The values that most Helm charts have, for the tests of Ottla's.
nameOverride: queue
fullnameOverride: kafka
commonLabels: {team: "1"}
commonAnnotations: {owner: "a: b"}
replicaCount: 5
global: {imageRegistry: mirror.example.com, imagePullSecrets: [shared]}
image:
  registry: registry.example.com
  tag: "1"
  digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
imagePullSecrets: [{name: own}]
service: {type: NodePort, port: 29092, labels: {a: b}, annotations: {c: d}}
serviceAccount: {create: false, name: existing}
rbac: {create: false}
podDisruptionBudget: {enabled: false}
securityContext: {readOnlyRootFilesystem: false}
schedulerName: other
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: Exists}]}]
topologySpreadConstraints: [{topologyKey: room, maxSkew: 2, whenUnsatisfiable: DoNotSchedule}]
hooks:
  annotations: {helm.sh/hook-weight: "5"}
  podAnnotations: {mesh: disabled}
  podLabels: {hook: "true"}
  resources: {limits: {memory: 64Mi}}
extraEnvFrom: [{configMapRef: {name: more}}]
extraInitContainers:
  - name: first
    image: other
    securityContext: &restricted {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
extraContainers: [{name: beside, image: other, securityContext: *restricted}]
