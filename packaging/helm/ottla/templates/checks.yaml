{{/* Rules between values, with clearer messages than a schema gives. */}}
{{- $v := .Values }}
{{- $name := include "ottla.name" . }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,48}$" $name) }}
  {{- fail "The release name must start with a letter, and have no dot and at most 43 characters." }}
{{- end }}
{{- if eq (int $v.replicas) 2 }}
  {{- fail "replicas must be 1 or at least 3: two nodes have no majority while one restarts." }}
{{- end }}
{{- if gt (int $v.voters) (int $v.replicas) }}
  {{- fail "replicas must not be below voters." }}
{{- end }}
{{- range list "tls" "sasl" }}
  {{- if eq (get $v .).enabled (empty (get $v .).secret) }}
    {{- fail (printf "Set both %s.enabled and %s.secret, or neither." . .) }}
  {{- end }}
{{- end }}
{{- range $v.users }}
  {{- if not $v.sasl.enabled }}{{ fail "users needs sasl.enabled." }}{{ end }}
  {{- if has .name (list "node" "admin") }}
    {{- fail "The users node and admin are built in; remove them from users." }}
  {{- end }}
  {{- range .acls }}
    {{- if ne (eq .resource "cluster") (empty .name) }}
      {{- fail "An ACL needs a name, except that the resource cluster takes none." }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $v.topics }}
  {{- if gt (int .replicationFactor) (int $v.replicas) }}
    {{- fail (printf "The replicationFactor of topic %s exceeds replicas." .name) }}
  {{- end }}
{{- end }}
{{- if eq $v.external.type "LoadBalancer" }}
  {{- if and $v.external.enabled (not (contains "{id}" $v.external.host)) }}
    {{- fail "A LoadBalancer needs external.host with {id}, such as kafka-{id}.example.com." }}
  {{- end }}
{{- else if $v.external.sourceRanges }}
  {{- fail "external.sourceRanges needs external.type=LoadBalancer." }}
{{- end }}
{{- with $v.store }}
  {{- if and .url .claim }}{{ fail "Set only one of store.url and store.claim." }}{{ end }}
  {{- if and (or .region .endpoint .secret) (not .url) }}
    {{- fail "store.region, store.endpoint and store.secret need store.url." }}
  {{- end }}
  {{- if and .backupIntervalHours (not (or .url .claim)) }}
    {{- fail "store.backupIntervalHours needs store.url or store.claim." }}
  {{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $old := dig "metadata" "annotations" "ottla/fixed" "" (first .spec.volumeClaimTemplates) }}
  {{- $new := include "ottla.fixed" $ }}
  {{- if ne $old $new }}
    {{- fail (printf "These cannot change after the installation: it has %q, but the values give %q." $old $new) }}
  {{- end }}
{{- end }}
