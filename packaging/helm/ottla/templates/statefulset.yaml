{{- include "ottla.fillNulls" . -}}
{{- $name := include "ottla.name" . }}
{{- $selector := include "ottla.selector" . | fromYaml }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
spec:
  replicas: {{ include "ottla.replicas" . }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel # no pod is ready before a majority runs
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {{ toJson $selector }}}
  template:
    metadata:
      labels: {{ merge (dict) $selector .Values.podLabels (.Values.commonLabels | default dict) | toJson }}
      annotations:
        checksum/config: {{ print (include "ottla.properties" .) (.Files.Get "scripts/start.sh") | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: ottla
        {{- with merge (dict) (.Values.podAnnotations | default dict) (.Values.commonAnnotations | default dict) }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "ottla.pod" . | nindent 6 }}
      serviceAccountName: {{ include "ottla.serviceAccount" . | quote }}
      terminationGracePeriodSeconds: {{ .Values.upgrade.terminationGracePeriodSeconds }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      topologySpreadConstraints:
        {{- range .Values.topologySpreadConstraints }}
        - {{ hasKey . "labelSelector" | ternary . (merge (dict "labelSelector" (dict "matchLabels" $selector)) .) | toJson }}
        {{- else }}
        - topologyKey: {{ quote .Values.rack.label }}
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector: {matchLabels: {{ toJson $selector }}}
        {{- end }}
      affinity:
        {{- range $kind, $rules := .Values.affinity }}{{ with $rules }}
        {{ $kind }}: {{ toJson . }}
        {{- end }}{{ end }}
        {{- if not (.Values.affinity).podAntiAffinity }}
        podAntiAffinity:
          {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $selector) }}
          {{- if eq .Values.spread.nodes "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, podAffinityTerm: {{ toJson $term }}}
          {{- end }}
        {{- end }}
      {{- if or .Values.rack.enabled .Values.extraInitContainers }}
      initContainers:
      {{- end }}
      {{- with .Values.extraInitContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- if .Values.rack.enabled }}
        - name: rack
          {{- include "ottla.container" . | nindent 10 }}
          command: [bash, /etc/ottla/chart/rack.sh, {{ quote .Values.rack.label }}]
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: chart, mountPath: /etc/ottla/chart, readOnly: true}
            - {name: run, mountPath: /run/ottla}
            - {name: api, mountPath: /etc/ottla/api, readOnly: true}
      {{- end }}
      containers:
        - name: ottla
          {{- include "ottla.container" . | nindent 10 }}
          command: [bash, /etc/ottla/chart/start.sh]
          env:
            {{- include "ottla.env" . | nindent 12 }}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: OTTLA_BOOTSTRAP_SERVER, value: "$(POD_NAME).$(POD_DOMAIN):9091"}
            {{- with .Values.external }}
            {{- if .enabled }}
            - name: EXTERNAL_HOST
              {{- if .host }}
              value: {{ quote .host }}
              {{- else }}
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
              {{- end }}
            {{- if eq .type "NodePort" }}
            - {name: FIRST_NODE_PORT, value: {{ quote .firstNodePort }}}
            {{- else }}
            - {name: EXTERNAL_PORT, value: {{ quote .port }}}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- $sources := .Values.extraEnvFrom | default list }}
          {{- with .Values.store.secret }}{{ $sources = append $sources (dict "secretRef" (dict "name" .)) }}{{ end }}
          {{- with $sources }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - {name: internal, containerPort: 9091}
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: http, containerPort: 9404}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
            {{- if .Values.registry.enabled }}
            - {name: registry, containerPort: 8081}
            {{- end }}
            {{- if .Values.mqtt.enabled }}
            - {name: mqtt, containerPort: {{ .Values.tls.enabled | ternary 8883 1883 }}}
            {{- end }}
          startupProbe:
            exec: {command: [bash, /etc/ottla/chart/caught-up.sh]}
            periodSeconds: 2
            timeoutSeconds: 30
            failureThreshold: 1000000 # a restart would not shorten a long catch-up
          readinessProbe:
            httpGet: {path: /health/ready, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          lifecycle:
            preStop:
              exec:
                command:
                  - bash
                  - /etc/ottla/chart/pre-stop.sh
                  - {{ sub .Values.upgrade.terminationGracePeriodSeconds 45 | quote }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            {{- include "ottla.mounts" . | nindent 12 }}
            - {name: data, mountPath: /data}
            {{- if .Values.oauth.serviceAccounts.issuer }}
            - {name: api, mountPath: /etc/ottla/api, readOnly: true}
            {{- end }}
            {{- if .Values.storage.journal.size }}
            - {name: journal, mountPath: /journal}
            {{- end }}
            {{- if .Values.store.claim }}
            - {name: store, mountPath: /store}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- with .Values.extraContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        - {name: chart, configMap: {name: {{ $name }}}}
        {{- include "ottla.volumes" . | nindent 8 }}
        {{- if or .Values.rack.enabled .Values.oauth.serviceAccounts.issuer }}
        - name: api
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt}
        {{- end }}
        {{- with .Values.store.claim }}
        - {name: store, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        annotations: # immutable here, which also protects `helm template | kubectl apply`
          ottla/fixed: {{ include "ottla.fixed" . | quote }}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.storage.size }}}}
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
    {{- with .Values.storage.journal }}
    {{- if .size }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: journal}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .size }}}}
        {{- with .className }}
        storageClassName: {{ quote . }}
        {{- end }}
    {{- end }}
    {{- end }}
