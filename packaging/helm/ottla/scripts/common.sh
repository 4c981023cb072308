#!/bin/bash
# The login of the node user, and the queries that several scripts share. They use the internal
# listener, because its PROTOCOL is the same on old and new pods.
set -euo pipefail

fail() {
  echo "$*" >&2
  exit 1
}

# A Secret that was made from a file may have a byte order mark and a line break.
password_of() {
  local text=
  [ ! -e "/etc/ottla/sasl/$1" ] || text=$(<"/etc/ottla/sasl/$1")
  text=${text#$'\xef\xbb\xbf'}
  text=${text%$'\r'}
  [[ -n $text && $text != *[$'\r\n']* ]] ||
    fail "The Secret of sasl.secret needs the key $1, with a password of one line."
  printf '%s\n' "$text"
}

# The broker takes key and certificate from one file, which it reloads when that changes.
write_keystore() {
  awk 1 /etc/ottla/tls/tls.{key,crt} >/run/ottla/keystore.new || return
  cmp -s /run/ottla/keystore.{new,pem} || mv /run/ottla/keystore.{new,pem}
}

write_client_settings() {
  local key password
  echo "security.protocol=$PROTOCOL"
  if [ -d /etc/ottla/tls ]; then
    for key in tls.key tls.crt ca.crt; do
      [ -s "/etc/ottla/tls/$key" ] || fail "The Secret of tls.secret needs the key $key."
    done
    write_keystore
  fi
  if [[ $PROTOCOL == *SSL ]]; then
    echo ssl.truststore.location=/etc/ottla/tls/ca.crt
    echo ssl.keystore.location=/run/ottla/keystore.pem
  fi
  if [[ $PROTOCOL == SASL* ]]; then
    password=$(password_of node | sed 's/[\\"]/\\&/g')
    printf '%s required username="node" password="%s";' \
      org.apache.kafka.common.security.scram.ScramLoginModule "$password" >/run/ottla/jaas
    echo sasl.mechanism=SCRAM-SHA-512
    sed 's/\\/&&/g; s/^/sasl.jaas.config=/' /run/ottla/jaas
  fi
} >/run/ottla/client.properties

# admin COMMAND [WORD]...
admin() {
  timeout "${ADMIN_SECONDS:-0}" ottla "$1" --bootstrap-server "$OTTLA_BOOTSTRAP_SERVER" \
    --command-config /run/ottla/client.properties "${@:2}"
}

pod_host() {
  echo "$SET_NAME-$1.$POD_DOMAIN"
}

is_ready() {
  curl --fail --silent --noproxy '*' --max-time 3 --output /dev/null "http://$1:9404/health/ready"
}

# Prints NAME STATE for each replica of this broker. STATE is leaderless, lagging, spare, or needed
# if the partition has no majority in sync without it. Of two replicas, one is enough.
replica_states() {
  ADMIN_SECONDS=15 admin kafka-topics --describe | awk -F '\t' -v id="$1" '
    function has(list) { return index("," list ",", "," id ",") }
    function count(list) { return split(list, unused, ",") }
    /\tPartition: / {
      split("", field)
      for (i = 1; i <= NF; i++) { split($i, pair, ": "); field[pair[1]] = pair[2] }
      if (!has(field["Replicas"]) || has(field["Adding Replicas"])) next
      voters = count(field["Replicas"]) - count(field["Adding Replicas"])
      state = voters >= 3 && count(field["Isr"]) - 1 <= voters / 2 ? "needed" : "spare"
      if (voters == 2 && count(field["Isr"]) == 1) state = "needed"
      if (!has(field["Isr"])) state = "lagging"
      if (field["Leader"] !~ /^[0-9]+$/) state = "leaderless"
      print field["Topic"] "-" field["Partition"], state
    }'
}
