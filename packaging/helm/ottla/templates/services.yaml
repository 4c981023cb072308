{{- include "ottla.fillNulls" . -}}
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (dict "root" . "labels" (.Values.service).labels "annotations" (.Values.service).annotations) | nindent 2 }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: {{ (.Values.service).port | default 9092 }}, targetPort: kafka}
    - {name: http, port: 9404, targetPort: http}
    {{- if .Values.registry.enabled }}
    - {name: registry, port: 8081, targetPort: registry}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (dict "root" . "suffix" "-nodes" "labels" (include "ottla.selector" . | fromYaml)) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # pods become ready only after they have found each other
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: internal, port: 9091, targetPort: internal}
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: controller, port: 9093, targetPort: controller}
    - {name: http, port: 9404, targetPort: http}
---
# Its name exists while a pod is ready and not terminating. The preStop hook looks it up.
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (dict "root" . "suffix" "-ready") | nindent 2 }}
spec:
  clusterIP: None
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: internal, port: 9091, targetPort: internal}
{{- if .Values.mqtt.enabled }}
---
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (dict "root" . "suffix" "-mqtt") | nindent 2 }}
spec:
  type: {{ .Values.mqtt.serviceType }}
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: mqtt, port: {{ .Values.tls.enabled | ternary 8883 1883 }}, targetPort: mqtt}
{{- end }}
{{- $external := .Values.external }}
{{- range $id := until ($external.enabled | ternary (int (include "ottla.replicas" .)) 0) }}
---
apiVersion: v1
kind: Service
{{- $annotations := toJson $external.annotations | replace "{id}" (toString $id) | fromJson }}
metadata: {{- include "ottla.metadata" (dict "root" $ "suffix" (printf "-external-%d" $id) "annotations" $annotations) | nindent 2 }}
spec:
  type: {{ $external.type }}
  publishNotReadyAddresses: true # a broker leads some partitions while others still catch up
  selector: {{- include "ottla.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "ottla.name" $ }}-{{ $id }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  ports:
    - name: external
      port: {{ $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $id }}
      {{- end }}
{{- end }}
