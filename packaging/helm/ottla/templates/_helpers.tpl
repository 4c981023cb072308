{{/* `helm upgrade --reuse-values` omits the defaults of a newer chart. So each value that release
0.3.0 did not have may be missing, with its parent: (.Values.parent).child allows that. */}}

{{- define "ottla.appName" -}}
{{ .Values.nameOverride | default "ottla" }}
{{- end }}

{{- define "ottla.name" -}}
{{- $app := include "ottla.appName" . -}}
{{ .Values.fullnameOverride | default (contains $app .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $app)) }}
{{- end }}

{{- define "ottla.replicas" -}}
{{ coalesce .Values.replicas .Values.replicaCount 3 }}
{{- end }}

{{- define "ottla.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (dig "create" true .Values.serviceAccount | ternary (include "ottla.name" .) "default") }}
{{- end }}

{{- define "ottla.host" -}}
{{ include "ottla.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ottla.podDomain" -}}
{{ include "ottla.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ottla.voters" -}}
{{ int .Values.voters | default (min 3 (include "ottla.replicas" .)) }}
{{- end }}

{{- define "ottla.clusterId" -}}
{{- $hash := printf "%s/%s" .Release.Namespace .Release.Name | sha256sum -}}
{{ .Values.clusterId | default (printf "%sA" (trunc 21 $hash)) }}
{{- end }}

{{/* The security protocol of each listener, as YAML. Controllers use that of internal. */}}
{{- define "ottla.protocols" -}}
{{- $default := print (.Values.sasl.enabled | ternary "SASL_" "") (.Values.tls.enabled | ternary "SSL" "PLAINTEXT") }}
{{- range list "client" "internal" "external" }}
{{ . }}: {{ dig . "protocol" "" ($.Values.listeners | default dict) | default $default }}
{{- end }}
{{- end }}

{{/* The values that old and new pods must agree on. */}}
{{- define "ottla.fixed" -}}
voters={{ include "ottla.voters" . }} protocol={{ (include "ottla.protocols" . | fromYaml).internal -}}
{{ " " }}clusterId={{ include "ottla.clusterId" . }}
{{- end }}

{{- define "ottla.selector" -}}
app.kubernetes.io/name: {{ include "ottla.appName" . | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/component: broker
{{- end }}

{{- define "ottla.labels" -}}
app.kubernetes.io/name: {{ include "ottla.appName" . | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: ottla-{{ replace "+" "_" .Chart.Version }}
{{- end }}

{{/* Takes a dict with the root context, and optionally labels and annotations. */}}
{{- define "ottla.labelsAndAnnotations" -}}
{{- $v := .root.Values -}}
labels: {{ merge (dict) (.labels | default dict) (include "ottla.labels" .root | fromYaml) ($v.commonLabels | default dict) | toJson }}
annotations: {{ merge (dict) (.annotations | default dict) ($v.commonAnnotations | default dict) | toJson }}
{{- end }}

{{/* Takes the same, and optionally a suffix for the name. */}}
{{- define "ottla.metadata" -}}
name: {{ include "ottla.name" .root }}{{ .suffix }}
namespace: {{ quote .root.Release.Namespace }}
{{ include "ottla.labelsAndAnnotations" . }}
{{- end }}

{{/* A value as text. Helm would print a large number as 8.64e+07. */}}
{{- define "ottla.text" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end }}

{{/* The parts that brokers and hooks share. */}}
{{- define "ottla.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false # a Service named kafka would set KAFKA_PORT
securityContext: {{ toJson .Values.podSecurityContext }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.schedulerName }}
schedulerName: {{ quote . }}
{{- end }}
{{- with concat (.Values.image.pullSecrets | default list) (.Values.imagePullSecrets | default list) ((.Values.global).imagePullSecrets | default list) }}
imagePullSecrets:
  {{- range . }}
  - {{ kindIs "string" . | ternary (dict "name" .) . | toJson }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "ottla.container" -}}
{{- $image := printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) }}
{{- with .Values.image.registry }}{{ $image = printf "%s/%s" (($.Values.global).imageRegistry | default .) $image }}{{ end }}
{{- with .Values.image.digest }}{{ $image = printf "%s@%s" $image . }}{{ end -}}
image: {{ quote $image }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
{{- $restricted := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
securityContext: {{ mergeOverwrite $restricted (.Values.securityContext | default dict) | toJson }}
{{- end }}

{{- define "ottla.env" -}}
- {name: SET_NAME, value: {{ include "ottla.name" . | quote }}}
- {name: POD_DOMAIN, value: {{ include "ottla.podDomain" . | quote }}}
- {name: VOTERS, value: {{ include "ottla.voters" . | quote }}}
- {name: PROTOCOL, value: {{ (include "ottla.protocols" . | fromYaml).internal }}}
{{- end }}

{{- define "ottla.mounts" -}}
- {name: chart, mountPath: /etc/ottla/chart, readOnly: true}
- {name: run, mountPath: /run/ottla}
{{- range list "tls" "sasl" }}
{{- if (get $.Values .).enabled }}
- {name: {{ . }}, mountPath: /etc/ottla/{{ . }}, readOnly: true}
{{- end }}
{{- end }}
{{- end }}

{{- define "ottla.volumes" -}}
- {name: run, emptyDir: {medium: Memory, sizeLimit: 16Mi}}
{{- range list "tls" "sasl" }}
{{- if (get $.Values .).enabled }}
- {name: {{ . }}, secret: {secretName: {{ quote (get $.Values .).secret }}}}
{{- end }}
{{- end }}
{{- end }}
