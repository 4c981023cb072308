{{- define "ottla.name" -}}
{{ contains "ottla" .Release.Name | ternary .Release.Name (printf "%s-ottla" .Release.Name) }}
{{- end }}

{{- define "ottla.host" -}}
{{ include "ottla.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ottla.podDomain" -}}
{{ include "ottla.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ottla.voters" -}}
{{ int .Values.voters | default (min 3 .Values.replicas) }}
{{- end }}

{{- define "ottla.clusterId" -}}
{{- $hash := printf "%s/%s" .Release.Namespace .Release.Name | sha256sum -}}
{{ .Values.clusterId | default (printf "%sA" (trunc 21 $hash)) }}
{{- end }}

{{- define "ottla.protocol" -}}
{{ if .Values.sasl.enabled }}SASL_{{ end }}{{ .Values.tls.enabled | ternary "SSL" "PLAINTEXT" }}
{{- end }}

{{/* The values that old and new pods must agree on. */}}
{{- define "ottla.fixed" -}}
voters={{ include "ottla.voters" . }} protocol={{ include "ottla.protocol" . -}}
{{ " " }}clusterId={{ include "ottla.clusterId" . }}
{{- end }}

{{- define "ottla.selector" -}}
app.kubernetes.io/name: ottla
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/component: broker
{{- end }}

{{- define "ottla.labels" -}}
app.kubernetes.io/name: ottla
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: ottla-{{ replace "+" "_" .Chart.Version }}
{{- end }}

{{/* Takes the root context and a suffix for the name. It ends inside the labels. */}}
{{- define "ottla.metadata" -}}
name: {{ include "ottla.name" (first .) }}{{ last . }}
namespace: {{ quote (first .).Release.Namespace }}
labels: {{- include "ottla.labels" (first .) | nindent 2 }}
{{- end }}

{{/* A value as text. Helm would print a large number as 8.64e+07. */}}
{{- define "ottla.text" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end }}

{{- define "ottla.shellWord" -}}
'{{ replace "'" "'\\''" . }}'
{{- end }}

{{/* The parts that brokers and hooks share. */}}
{{- define "ottla.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false # a Service named kafka would set KAFKA_PORT
securityContext: {{ toJson .Values.podSecurityContext }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "ottla.container" -}}
image: {{ .Values.image.tag | default .Chart.AppVersion | printf "%s:%s" .Values.image.repository | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "ottla.env" -}}
- {name: SET_NAME, value: {{ include "ottla.name" . | quote }}}
- {name: POD_DOMAIN, value: {{ include "ottla.podDomain" . | quote }}}
- {name: VOTERS, value: {{ include "ottla.voters" . | quote }}}
- {name: PROTOCOL, value: {{ include "ottla.protocol" . }}}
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
