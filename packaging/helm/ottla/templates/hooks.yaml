{{- include "ottla.fillNulls" . -}}
{{- $hooks := dict "pre-upgrade" "pre-upgrade" "pre-rollback" "pre-rollback" }}
{{- $_ := set $hooks "provision" "post-install,post-upgrade,post-rollback" }}
{{- $own := .Values.hooks | default dict }}
{{- $podLabels := merge (include "ottla.labels" . | fromYaml) ($own.podLabels | default dict) .Values.podLabels }}
{{- $account := include "ottla.serviceAccount" . }}
{{- /* An account that this change creates does not exist before it, as at Argo CD's first sync. */}}
{{- $isNew := and (dig "create" true .Values.serviceAccount) (not (lookup "v1" "ServiceAccount" .Release.Namespace $account)) }}
{{- range $step, $events := $hooks }}
{{- $annotations := merge (dict "helm.sh/hook" $events) ($own.annotations | default dict) (dict
  "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded"
  "helm.sh/hook-output-log-policy" (eq $step "provision" | ternary "hook-failed,hook-succeeded" "hook-failed")) }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "ottla.metadata" (dict "root" $ "suffix" (print "-" $step) "annotations" $annotations) | nindent 2 }}
spec:
  backoffLimit: {{ eq $step "provision" | ternary 2 0 }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata: {{- include "ottla.labelsAndAnnotations" (dict "root" $ "labels" $podLabels "annotations" $own.podAnnotations) | nindent 6 }}
    spec:
      {{- include "ottla.pod" $ | nindent 6 }}
      {{- if not (and $isNew (eq $step "pre-upgrade")) }}
      serviceAccountName: {{ quote $account }}
      {{- end }}
      {{- with ($.Values.affinity).nodeAffinity }}
      affinity: {nodeAffinity: {{ toJson . }}}
      {{- end }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers:
        - name: hook
          {{- include "ottla.container" $ | nindent 10 }}
          # Argo CD runs pre-upgrade hooks at the first sync too, before the ConfigMap exists.
          command: [bash, -c, '[ ! -e "$0" ] || exec bash "$0" "$1"', /etc/ottla/chart/hook.sh, {{ $step }}]
          env:
            {{- include "ottla.env" $ | nindent 12 }}
            - {name: REPLICAS, value: {{ quote (include "ottla.replicas" $) }}}
            - {name: REQUIRE_HEALTHY, value: {{ quote $.Values.upgrade.requireHealthy }}}
            - {name: RESTORE, value: {{ ($.Values.restore).enabled | default false | quote }}}
          resources:
            {{- with $own.resources }}{{ toYaml . | nindent 12 }}{{ else }}
            requests: {cpu: 50m, memory: 32Mi}
            limits: {cpu: "1", memory: 256Mi}
            {{- end }}
          volumeMounts: {{- include "ottla.mounts" $ | nindent 12 }}
      volumes:
        - {name: chart, configMap: {name: {{ include "ottla.name" $ }}, optional: true}}
        {{- include "ottla.volumes" $ | nindent 8 }}
{{- end }}
