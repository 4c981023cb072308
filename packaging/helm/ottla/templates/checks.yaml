{{- include "ottla.fillNulls" . -}}
{{/* Rules between values, with clearer messages than a schema gives. */}}
{{- $v := .Values }}
{{- $name := include "ottla.name" . }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,48}$" $name) }}
  {{- fail "The release name must start with a letter, and have no dot and at most 43 characters. With nameOverride or fullnameOverride, the whole name may have 49." }}
{{- end }}
{{- $replicas := int (include "ottla.replicas" .) }}
{{- if and $v.replicaCount (ne (int $v.replicaCount) $replicas) }}
  {{- fail "replicaCount is another name for replicas; set only one of them." }}
{{- end }}
{{- if eq $replicas 2 }}
  {{- fail "replicas must be 1 or at least 3: two nodes have no majority while one restarts." }}
{{- end }}
{{- if gt (int $v.voters) $replicas }}
  {{- fail "replicas must not be below voters." }}
{{- end }}
{{- range list "tls" "sasl" }}
  {{- if eq (get $v .).enabled (empty (get $v .).secret) }}
    {{- fail (printf "Set both %s.enabled and %s.secret, or neither." . .) }}
  {{- end }}
{{- end }}
{{- $protocols := include "ottla.protocols" . | fromYaml }}
{{- range $listener, $protocol := $protocols }}
  {{- range $part, $value := dict "SSL" "tls" "SASL" "sasl" }}
    {{- if and (contains $part $protocol) (not (get $v $value).enabled) }}
      {{- fail (printf "listeners.%s.protocol=%s needs %s.enabled." $listener $protocol $value) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if and $v.sasl.superUsers (not $v.sasl.enabled) }}
  {{- fail "sasl.superUsers needs sasl.enabled." }}
{{- end }}
{{- if and $v.sasl.enabled (eq $protocols.internal "SSL") (not $v.sasl.superUsers) }}
  {{- fail "The brokers log in with their certificate: add its subject, such as CN=ottla, to sasl.superUsers." }}
{{- end }}
{{- if and $v.serviceAccount.annotations (not (dig "create" true $v.serviceAccount)) }}
  {{- fail "serviceAccount.annotations needs serviceAccount.create." }}
{{- end }}
{{- if and ($v.affinity).podAntiAffinity (eq $v.spread.nodes "required") }}
  {{- fail "affinity.podAntiAffinity replaces spread.nodes; set only one of them." }}
{{- end }}
{{- if and $v.topologySpreadConstraints (eq $v.spread.zones "required") }}
  {{- fail "topologySpreadConstraints replaces spread.zones; set only one of them." }}
{{- end }}
{{- range list $v.commonLabels ($v.hooks).podLabels ($v.service).labels }}
  {{- range $key, $_ := . }}
    {{- if or (hasKey (include "ottla.selector" $ | fromYaml) $key) (hasKey (include "ottla.labels" $ | fromYaml) $key) }}
      {{- fail (printf "The chart sets the label %s itself." $key) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with $v.storage.journal }}
  {{- if and (or .enabled .className) (not .size) }}
    {{- fail "storage.journal.enabled and storage.journal.className need storage.journal.size." }}
  {{- end }}
{{- end }}
{{- with $v.restore }}
  {{- if and .enabled (not (or .url $v.store.url $v.store.claim)) }}
    {{- fail "restore.enabled needs restore.url, store.url or store.claim." }}
  {{- end }}
  {{- if and (not .enabled) (compact (values .)) }}
    {{- fail "The values below restore need restore.enabled." }}
  {{- end }}
{{- end }}
{{- range $name, $one := dict "oauth" (omit $v.oauth "serviceAccounts") "oauth.serviceAccounts" $v.oauth.serviceAccounts }}
  {{- if and (not $one.issuer) (compact (values $one)) }}
    {{- fail (printf "The values below %s need %s.issuer." $name $name) }}
  {{- end }}
  {{- if and $one.issuer (not (and $v.sasl.enabled (hasPrefix "SASL" $protocols.client))) }}
    {{- fail (printf "%s needs sasl.enabled, and SASL on the client listener." $name) }}
  {{- end }}
{{- end }}
{{- if and $v.oauth.issuer (not $v.oauth.audience) }}{{ fail "oauth.issuer needs oauth.audience." }}{{ end }}
{{- range $v.users }}
  {{- if not $v.sasl.enabled }}{{ fail "users needs sasl.enabled." }}{{ end }}
  {{- if ne 1 (list .name .group .subject | compact | len) }}
    {{- fail "An entry of users needs one of name, group and subject." }}
  {{- end }}
  {{- if and .group (not $v.oauth.groupsClaim) }}{{ fail "A group in users needs oauth.groupsClaim." }}{{ end }}
  {{- if and .subject (not $v.oauth.issuer) (not $v.oauth.serviceAccounts.issuer) }}
    {{- fail "A subject in users needs oauth.issuer or oauth.serviceAccounts.issuer." }}
  {{- end }}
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
  {{- if gt (int .replicationFactor) $replicas }}
    {{- fail (printf "The replicationFactor of topic %s exceeds replicas." .name) }}
  {{- end }}
{{- end }}
{{- with $v.proxyProtocol }}
  {{- if ne (empty .listeners) (empty .trusted) }}
    {{- fail "Set both proxyProtocol.listeners and proxyProtocol.trusted, or neither." }}
  {{- end }}
  {{- range .listeners }}
    {{- if not (get $v .).enabled }}{{ fail (printf "proxyProtocol.listeners needs %s.enabled." .) }}{{ end }}
  {{- end }}
{{- end }}
{{- with $v.external }}
  {{- if eq .type "NodePort" }}
    {{- if ne (int .port) 9094 }}
      {{- fail "external.port needs external.type=LoadBalancer or ClusterIP. For NodePort, set external.firstNodePort." }}
    {{- end }}
  {{- else if and .enabled (not (contains "{id}" .host)) }}
    {{- fail (printf "A %s needs external.host with {id}, such as kafka-{id}.example.com." .type) }}
  {{- end }}
  {{- if and .sourceRanges (ne .type "LoadBalancer") }}
    {{- fail "external.sourceRanges needs external.type=LoadBalancer." }}
  {{- end }}
{{- end }}
{{- if not (or $v.tls.enabled $v.sasl.enabled) }}
  {{- $external := and $v.external.enabled (not $v.external.sourceRanges) $v.external.type }}
  {{- $mqtt := and $v.mqtt.enabled $v.mqtt.serviceType }}
  {{- range $value, $type := dict "external.type" $external "mqtt.serviceType" $mqtt "service.type" ($v.service).type }}
    {{- $listener := eq $value "external.type" | ternary "external" "client" }}
    {{- if and (eq (toString $type) "LoadBalancer") (not (dig $listener "protocol" "" ($v.listeners | default dict))) }}
      {{- fail (printf "%s=LoadBalancer would let anybody who reaches it read and change the data. Turn on sasl or tls%s, or accept that with listeners.%s.protocol=PLAINTEXT." $value (eq $listener "external" | ternary ", set external.sourceRanges" "") $listener) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if and $v.rack.fetchFromFollower (not $v.rack.enabled) }}
  {{- fail "rack.fetchFromFollower needs rack.enabled." }}
{{- end }}
{{- if and $v.rack.leaders (not $v.rack.enabled) }}
  {{- fail "rack.leaders needs rack.enabled." }}
{{- end }}
{{- with $v.store }}
  {{- if and .url .claim }}{{ fail "Set only one of store.url and store.claim." }}{{ end }}
  {{- if and (or .account .region .endpoint .secret) (not (or .url ($v.restore).url)) }}
    {{- fail "store.account, store.region, store.endpoint and store.secret need store.url or restore.url." }}
  {{- end }}
  {{- if and .backupIntervalHours (not (or .url .claim)) }}
    {{- fail "store.backupIntervalHours needs store.url or store.claim." }}
  {{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $old := dig "metadata" "annotations" "ottla/fixed" "" (first .spec.volumeClaimTemplates) }}
  {{- $new := include "ottla.fixed" $ }}
  {{- if ne $old $new }}
    {{- fail (printf "These cannot change after the installation: it has %q, but the values give %q. To add TLS or SASL for clients, keep the protocol in listeners.internal.protocol." $old $new) }}
  {{- end }}
{{- else }}
  {{- if .Release.IsUpgrade }}
    {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
      {{- $labels := .metadata.labels | default dict }}
      {{- if and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (regexMatch "^ottla-[0-9]" (get $labels "helm.sh/chart")) }}
        {{- fail (printf "The name cannot change from %s to %s: the pods would get empty volumes." .metadata.name $name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
