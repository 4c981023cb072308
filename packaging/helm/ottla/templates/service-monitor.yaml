{{- include "ottla.fillNulls" . -}}
{{- if .Values.serviceMonitor.enabled }}
{{- $protocol := (include "ottla.protocols" . | fromYaml).client }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "ottla.metadata" (dict "root" . "labels" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      # The alert rules tell clusters apart by their job.
      relabelings:
        - targetLabel: job
          replacement: {{ printf "%s/%s" .Release.Namespace (include "ottla.name" .) | quote }}
      {{- with hasSuffix "SSL" $protocol | ternary .Values.tls.secret "" }}
      scheme: https
      tlsConfig:
        serverName: {{ include "ottla.host" $ }}
        ca: {secret: {name: {{ quote . }}, key: ca.crt}}
        {{- if eq $protocol "SSL" }}
        cert: {secret: {name: {{ quote . }}, key: tls.crt}}
        keySecret: {name: {{ quote . }}, key: tls.key}
        {{- end }}
      {{- end }}
{{- if hasPrefix "SASL" $protocol }}
      basicAuth:
        username: {name: {{ include "ottla.name" . }}-metrics-user, key: username}
        password: {name: {{ quote .Values.sasl.secret }}, key: metrics}
---
# A ServiceMonitor takes even the user name from a Secret.
apiVersion: v1
kind: Secret
metadata: {{- include "ottla.metadata" (dict "root" . "suffix" "-metrics-user") | nindent 2 }}
data: {username: {{ b64enc "metrics" }}}
{{- end }}
{{- end }}
