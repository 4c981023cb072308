{{/* The users, ACLs and topics of the values, as a file for `ottla apply`. */}}
{{- define "ottla.provision" -}}
{{- $users := list }}
{{- $ofTokens := list }}
{{- range .Values.users }}
{{- if .name }}
{{- $users = append $users . }}
{{- else }}
{{- $type := empty .group | ternary "User" "Group" }}
{{- $ofTokens = append $ofTokens (dict "name" (.group | default .subject) "principalType" $type "acls" (.acls | default list)) }}
{{- end }}
{{- end }}
{{- if .Values.sasl.enabled }}
{{- $users = append $users (dict "name" "admin") }}
{{- if .Values.serviceMonitor.enabled }}
{{- $describe := dict "resource" "cluster" "operations" (list "Describe") }}
{{- $users = append $users (dict "name" "metrics" "acls" (list $describe)) }}
{{- end }}
{{- end }}
{{- /* A name may come twice, but has only one password. */}}
{{- $names := list }}
{{- range $users }}
{{- $names = append $names .name }}
{{- end }}
{{- range uniq $names }}
{{- $login := dict "name" . "passwordFile" (print "/etc/ottla/sasl/" .) "mechanisms" "SCRAM-SHA-512" }}
{{- $users = append $users $login }}
{{- end }}
{{- dict "topics" .Values.topics "users" (concat $users $ofTokens | default list) | toYaml }}
{{- end }}
