{{- $hooks := dict "pre-upgrade" "pre-upgrade" "pre-rollback" "pre-rollback" }}
{{- $_ := set $hooks "provision" "post-install,post-upgrade,post-rollback" }}
{{- range $step, $events := $hooks }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "ottla.metadata" (list $ (printf "-%s" $step)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: {{ eq $step "provision" | ternary 2 0 }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ merge (include "ottla.labels" $ | fromYaml) $.Values.podLabels | toJson }}
    spec:
      {{- include "ottla.pod" $ | nindent 6 }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers:
        - name: hook
          {{- include "ottla.container" $ | nindent 10 }}
          # Argo CD runs pre-upgrade hooks at the first sync too, before the ConfigMap exists.
          command: [bash, -c, '[ ! -e "$0" ] || exec bash "$0" "$1"', /etc/ottla/chart/hook.sh, {{ $step }}]
          env:
            {{- include "ottla.env" $ | nindent 12 }}
            - {name: REPLICAS, value: {{ quote $.Values.replicas }}}
            - {name: REQUIRE_HEALTHY, value: {{ quote $.Values.upgrade.requireHealthy }}}
          resources:
            requests: {cpu: 50m, memory: 32Mi}
            limits: {cpu: "1", memory: 256Mi}
          volumeMounts: {{- include "ottla.mounts" $ | nindent 12 }}
      volumes:
        - {name: chart, configMap: {name: {{ include "ottla.name" $ }}, optional: true}}
        {{- include "ottla.volumes" $ | nindent 8 }}
{{- end }}
