#!/bin/bash
# Helm's hooks. Before a change they drain the brokers from REPLICAS on. After it they unregister
# those, and apply the users and topics of the values. Every step may be repeated.
# shellcheck source=packaging/helm/ottla/scripts/common.sh
. /etc/ottla/chart/common.sh

# retry SECONDS COMMAND...: prints the output of the last attempt.
retry() {
  local output deadline=$((SECONDS + $1))
  until output=$("${@:2}" 2>&1); do
    ((SECONDS < deadline)) || { echo "$output" >&2 && return 1; }
    sleep 1
  done
  echo "$output"
}

surplus_brokers() {
  ADMIN_SECONDS=20 admin kafka-cluster list-endpoints --include-fenced-brokers |
    awk -v replicas="$REPLICAS" '$1 ~ /^[0-9]+$/ && $1 >= replicas { print $1 }'
}

drain_surplus() {
  local ids
  if ! ids=$(surplus_brokers); then
    # A cluster that is down must still take the change that repairs it.
    ! getent hosts "$(pod_host "$REPLICAS")" || fail "Cannot scale down: no broker responds."
  elif [ -n "$ids" ]; then
    # shellcheck disable=SC2086
    admin cluster drain $ids
  fi
}

is_stopped() {
  local brokers
  brokers=$(admin kafka-cluster list-endpoints) && ! grep "^$1 " <<<"$brokers"
}

# The cordon is lifted, so that a later pod with this number gets replicas again.
unregister_surplus() {
  local ids id
  ids=$(surplus_brokers)
  for id in $ids; do
    retry 900 is_stopped "$id"
    retry 30 admin cluster uncordon "$id"
    admin kafka-cluster unregister --id "$id"
  done
}

# A broker is ready once the restore has begun, so the topics may still be incomplete.
wait_for_restore() {
  local status
  while true; do
    status=$(retry 60 admin backup status --json)
    [[ ${status//[[:space:]]/} != *'"restores":[]'* ]] || return 0
    [[ ${status//[[:space:]]/} != *'"blocked":true'* ]] || fail "The restore is blocked: $status"
    sleep 2
  done
}

provision() {
  local id
  for ((id = 0; id < REPLICAS; id++)); do
    echo "Waiting for pod $SET_NAME-$id."
    retry 3600 is_ready "$(pod_host "$id")" >/dev/null
  done
  [ "${RESTORE-}" != true ] || wait_for_restore
  unregister_surplus
  # A rollback cannot remove the partitions that an upgrade has added.
  retry 30 admin apply --file /etc/ottla/chart/provision.yaml \
    --add-partitions --keep-partitions --change-replication --update-passwords
}

write_client_settings
OTTLA_BOOTSTRAP_SERVER=$(seq -s , -f "$(pod_host %g):9091" 0 $((VOTERS - 1)))
if [[ $1 == pre-upgrade && $REQUIRE_HEALTHY == true ]]; then
  retry 20 admin cluster status ||
    fail "The cluster is not healthy. Repair it, or set upgrade.requireHealthy=false."
fi
if [ "$1" = provision ]; then provision; else drain_surplus; fi
