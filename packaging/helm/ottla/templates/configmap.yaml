{{- include "ottla.fillNulls" . -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
data:
  server.properties: {{- include "ottla.properties" . | toYaml | nindent 4 }}
  provision.yaml: {{- include "ottla.provision" . | toYaml | nindent 4 }}
  {{- if include "ottla.needsNodeUser" . }}
  node.yaml: "users: [{name: node, passwordFile: /etc/ottla/sasl/node, mechanisms: SCRAM-SHA-512}]"
  {{- end }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
