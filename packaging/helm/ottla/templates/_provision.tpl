{{/* The users, ACLs and topics of the values, as calls of the functions in scripts/hook.sh. */}}
{{- define "ottla.provision" -}}
# Generated from the values.
{{- if .Values.sasl.enabled }}
set_user admin
{{- if .Values.serviceMonitor.enabled }}
set_user metrics
allow metrics --cluster --operation Describe
{{- end }}
{{- end }}
{{- range $user := .Values.users }}
set_user {{ .name }}
{{- range .acls }}
allow {{ $user.name }} --{{ .resource }}
  {{- with .name }}={{ include "ottla.shellWord" . }}{{ end }}
  {{- with .pattern }} --resource-pattern-type {{ . }}{{ end }}
  {{- range .operations }} --operation {{ . }}{{ end }}
{{- end }}
{{- end }}
{{- range .Values.topics }}
set_topic {{ .name }} '{{ .partitions }}' '{{ .replicationFactor }}'
  {{- range $key, $value := .config }} --config {{ $key }}=
    {{- include "ottla.text" $value | include "ottla.shellWord" }}
  {{- end }}
{{- end }}
{{- end }}
