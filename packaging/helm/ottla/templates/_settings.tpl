{{/* Broker keys that follow from other values; `config` may not set them. Nothing here may depend
on `replicas` above 3, or scaling would restart every pod. */}}
{{- define "ottla.ownedSettings" -}}
{{- $name := include "ottla.name" . }}
{{- $protocols := include "ottla.protocols" . | fromYaml }}
{{- $voters := list }}
{{- range until (int (include "ottla.voters" .)) }}
{{- $voters = append $voters (printf "%d@%s-%d.%s:9093" . $name . (include "ottla.podDomain" $)) }}
{{- end }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $hosts := list $name $service (printf "%s.svc" $service) (include "ottla.host" .) }}
{{- $hasTwoIssuers := and .Values.oauth.issuer .Values.oauth.serviceAccounts.issuer }}
cluster.id: {{ include "ottla.clusterId" . | quote }}
log.dirs: /data/ottla
{{- if .Values.storage.journal.enabled }}
ottla.journal.dirs: /journal/ottla
{{- end }}
controller.quorum.voters: {{ join "," $voters }}
controller.listener.names: CONTROLLER
inter.broker.listener.name: INTERNAL
listener.security.protocol.map: {{ with $protocols }}CLIENT:{{ .client }},INTERNAL:{{ .internal }},CONTROLLER:{{ .internal }},EXTERNAL:{{ .external }}{{ if $hasTwoIssuers }},CONSOLE:{{ .client }}{{ end }}{{ end }}
ottla.http.listener: ":9404"
ottla.http.allowed.hosts: {{ concat $hosts .Values.console.allowedHosts | join "," }}
ottla.balance.enable: {{ .Values.balance.enabled }}
{{- with .Values.rack.leaders }}
ottla.leader.racks: {{ join "," . | quote }}
{{- end }}
{{- if .Values.rack.fetchFromFollower }}
replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector
{{- end }}
{{- if or .Values.tls.enabled .Values.sasl.enabled }}
ottla.http.listener.name: {{ empty $hasTwoIssuers | ternary "CLIENT" "CONSOLE" }}
{{- end }}
{{- if .Values.tls.enabled }}
ssl.keystore.location: /run/ottla/keystore.pem
ssl.truststore.location: /etc/ottla/tls/ca.crt
{{- end }}
{{- if has "SSL" (values $protocols) }}
ssl.client.auth: required
{{- end }}
{{- if hasPrefix "SASL" $protocols.internal }}
sasl.mechanism.controller.protocol: SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol: SCRAM-SHA-512
sasl.jaas.config: ${dir:/run/ottla:jaas}
{{- end }}
{{- if .Values.sasl.enabled }}
{{- $superUsers := concat (list "node" "admin") (.Values.sasl.superUsers | default list) }}
{{- if eq $protocols.internal "PLAINTEXT" }}{{ $superUsers = append $superUsers "ANONYMOUS" }}{{ end }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: {{ join ";User:" $superUsers | print "User:" | replace ";User:Group:" ";Group:" | quote }}
{{- end }}
{{- with .Values.oauth }}
{{- if .issuer }}
sasl.oauthbearer.expected.issuer: {{ quote .issuer }}
sasl.oauthbearer.expected.audience: {{ quote .audience }}
sasl.oauthbearer.jwks.endpoint.url: {{ .jwksUrl | default (print (trimSuffix "/" .issuer) "/.well-known/openid-configuration") | quote }}
{{- range $key, $value := dict "sasl.oauthbearer.sub.claim.name" .userClaim "ottla.oauth.groups.claim" .groupsClaim "ottla.http.oidc.client.id" .consoleClientId }}
{{- if $value }}
{{ $key }}: {{ quote $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.oauth.serviceAccounts }}
{{- if .issuer }}
listener.name.client.sasl.oauthbearer.expected.issuer: {{ quote .issuer }}
listener.name.client.sasl.oauthbearer.expected.audience: {{ .audience | default .issuer | quote }}
listener.name.client.sasl.oauthbearer.jwks.endpoint.url: {{ .jwksUrl | default "https://kubernetes.default.svc/openid/v1/jwks" | quote }}
listener.name.client.sasl.oauthbearer.sub.claim.name: sub
listener.name.client.ottla.oauth.jwks.token.file: /etc/ottla/api/token
listener.name.client.oauthbearer.sasl.jaas.config: org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ssl.truststore.type="PEM" ssl.truststore.location="/etc/ottla/api/ca.crt";
{{- end }}
{{- end }}
{{- if .Values.registry.enabled }}
ottla.schema.registry.listener: ":8081"
{{- end }}
{{- if .Values.mqtt.enabled }}
ottla.mqtt.listeners: {{ .Values.tls.enabled | ternary "tls://:8883" "tcp://:1883" }}
{{- end }}
{{- with (.Values.proxyProtocol).listeners }}
{{- $mqtt := $.Values.tls.enabled | ternary "MQTT_TLS" "MQTT_TCP" }}
ottla.proxy.protocol.listeners: {{ join "," . | replace "mqtt" $mqtt | replace "registry" "SCHEMA_REGISTRY" | upper }}
ottla.proxy.protocol.trusted: {{ join "," $.Values.proxyProtocol.trusted | quote }}
{{- end }}
{{- if (.Values.restore).enabled }}
{{- with .Values.restore }}
ottla.restore.url: {{ coalesce .url $.Values.store.url "file:///store" | quote }}
ottla.restore.accept.loss: {{ .acceptLoss | default false }}
ottla.restore.last.upload: {{ .lastUpload | default false }}
ottla.restore.no.expiry: {{ .noExpiry | default false }}
{{- with .backup }}
ottla.restore.backup: {{ quote . }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.store }}
{{- if or .url .claim }}
ottla.remote.url: {{ .url | default "file:///store" | quote }}
remote.log.storage.system.enable: true
ottla.backup.interval.ms: {{ mul .backupIntervalHours 3600000 }}
{{- end }}
{{- with .region }}
ottla.remote.s3.region: {{ quote . }}
{{- end }}
{{- with .account }}
ottla.remote.azure.account: {{ quote . }}
{{- end }}
{{- $isAzure := .url | default $.Values.restore.url | default "" | hasPrefix "azure:" }}
{{- with .endpoint }}
ottla.remote.{{ ternary "azure" "s3" $isAzure }}.endpoint: {{ quote . }}
{{- end }}
{{- end }}
{{- end }}

{{/* A cluster creates the user with which its nodes log in, but a single node has no login. */}}
{{- define "ottla.needsNodeUser" -}}
{{- $internal := (include "ottla.protocols" . | fromYaml).internal }}
{{- if and (eq (include "ottla.voters" .) "1") (hasPrefix "SASL" $internal) }}true{{ end }}
{{- end }}

{{/* Broker keys that `config` may override. */}}
{{- define "ottla.defaultSettings" -}}
min.insync.replicas: {{ min 2 (include "ottla.replicas" .) }}
ottla.format.level.auto: false # so that `helm rollback` can go back to the previous image
ottla.internal.topic.min.brokers: {{ min 3 (include "ottla.replicas" .) }}
{{- if not (dig "limits" "cpu" "" .Values.resources) }}
ottla.shards: 2 # not one for each CPU of a large machine
{{- end }}
{{- if .Values.sasl.enabled }}
sasl.enabled.mechanisms: SCRAM-SHA-512
{{- end }}
{{- if include "ottla.needsNodeUser" . }}
ottla.init.file: /etc/ottla/chart/node.yaml
{{- end }}
{{- /* Only a listener with an issuer may have OAUTHBEARER, or it would take unsigned tokens. */}}
{{- $accounts := .Values.oauth.serviceAccounts.issuer }}
{{- with .Values.oauth }}
{{- $isExternal := and $.Values.external.enabled (hasPrefix "SASL" (include "ottla.protocols" $ | fromYaml).external) }}
{{- range $name, $has := dict "client" (or .issuer $accounts) "console" (and .issuer $accounts) "external" (and .issuer $isExternal) }}
{{- if $has }}
listener.name.{{ $name }}.sasl.enabled.mechanisms: SCRAM-SHA-512,OAUTHBEARER
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "ottla.properties" -}}
{{- $owned := include "ottla.ownedSettings" . | fromYaml }}
{{- $perPod := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" }}
{{- if .Values.rack.enabled }}{{ $perPod = append $perPod "broker.rack" }}{{ end }}
{{- $all := merge (include "ottla.defaultSettings" . | fromYaml) $owned }}
{{- range $key, $value := .Values.config }}
{{- if or (hasKey $owned $key) (has $key $perPod) }}
{{- fail (printf "config may not set %s: the chart derives it from other values." $key) }}
{{- end }}
{{- $_ := set $all $key $value }}
{{- end }}
{{- range $key, $value := $all -}}
{{ $key }}={{ include "ottla.text" $value | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}
{{ end }}
{{- end }}
