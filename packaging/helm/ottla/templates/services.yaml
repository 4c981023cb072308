apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (list . "") | nindent 2 }}
spec:
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: http, port: 9404, targetPort: http}
    {{- if .Values.registry.enabled }}
    - {name: registry, port: 8081, targetPort: registry}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (list . "-nodes") | nindent 2 }}
    app.kubernetes.io/component: broker
spec:
  clusterIP: None
  publishNotReadyAddresses: true # pods become ready only after they have found each other
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: internal, port: 9091, targetPort: internal}
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: controller, port: 9093, targetPort: controller}
    - {name: http, port: 9404, targetPort: http}
{{- if .Values.mqtt.enabled }}
---
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (list . "-mqtt") | nindent 2 }}
spec:
  type: {{ .Values.mqtt.serviceType }}
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: mqtt, port: {{ .Values.tls.enabled | ternary 8883 1883 }}, targetPort: mqtt}
{{- end }}
{{- $external := .Values.external }}
{{- range $id := until ($external.enabled | ternary (int .Values.replicas) 0) }}
---
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (list $ (printf "-external-%d" $id)) | nindent 2 }}
  annotations: {{ toJson $external.annotations | replace "{id}" (toString $id) }}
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
      port: 9094
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $id }}
      {{- end }}
{{- end }}
