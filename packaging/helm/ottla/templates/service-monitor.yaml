{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "ottla.metadata" (list . "") | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- with .Values.tls.secret }}
      scheme: https
      tlsConfig:
        serverName: {{ include "ottla.host" $ }}
        ca: {secret: {name: {{ quote . }}, key: ca.crt}}
        {{- if not $.Values.sasl.enabled }}
        cert: {secret: {name: {{ quote . }}, key: tls.crt}}
        keySecret: {name: {{ quote . }}, key: tls.key}
        {{- end }}
      {{- end }}
{{- if .Values.sasl.enabled }}
      basicAuth:
        username: {name: {{ include "ottla.name" . }}-metrics-user, key: username}
        password: {name: {{ quote .Values.sasl.secret }}, key: metrics}
---
# A ServiceMonitor takes even the user name from a Secret.
apiVersion: v1
kind: Secret
metadata: {{- include "ottla.metadata" (list . "-metrics-user") | nindent 2 }}
data: {username: {{ b64enc "metrics" }}}
{{- end }}
{{- end }}
