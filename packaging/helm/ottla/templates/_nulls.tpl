{{/* Helm removes a value that is set to null. A feature is then off, and a value that the templates
cannot do without is its default. Each template begins with this. */}}
{{- define "ottla.fillNulls" -}}
{{- range $name, $fallback := include "ottla.fallbacks" . | fromYaml }}
{{- if not (hasKey $.Values $name) }}{{ $_ := set $.Values $name $fallback }}{{ end }}
{{- if kindIs "map" $fallback }}
{{- $section := get $.Values $name }}
{{- range $key, $value := $fallback }}
{{- if not (hasKey $section $key) }}{{ $_ := set $section $key $value }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "ottla.fallbacks" -}}
image: {repository: ottla, pullPolicy: IfNotPresent}
clusterDomain: cluster.local
storage: {size: 20Gi, journal: {}}
resources: {}
rack: {enabled: false, label: topology.kubernetes.io/zone}
spread: {zones: preferred, nodes: preferred}
balance: {enabled: false}
upgrade: {requireHealthy: true, terminationGracePeriodSeconds: 600}
tls: {enabled: false}
sasl: {enabled: false, superUsers: []}
oauth: {issuer: "", serviceAccounts: {}}
topics: []
users: []
external: {enabled: false, type: NodePort, host: "", port: 9094, firstNodePort: 30094, sourceRanges: []}
console: {allowedHosts: []}
registry: {enabled: false}
mqtt: {enabled: false, serviceType: ClusterIP}
store: {url: "", region: "", endpoint: "", backupIntervalHours: 0}
restore: {backup: "", acceptLoss: false, noExpiry: false, lastUpload: false}
serviceMonitor: {enabled: false, interval: 30s, labels: {}}
serviceAccount: {}
podSecurityContext: {}
podLabels: {}
nodeSelector: {}
tolerations: []
{{- end }}
