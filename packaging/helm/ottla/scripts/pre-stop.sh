#!/bin/bash
# The preStop hook: waits up to $1 seconds while a majority depends on this broker. A StatefulSet
# with parallel pods goes on with an upgrade even if a pod with a lower number has failed.
# shellcheck source=packaging/helm/ottla/scripts/common.sh
. /etc/ottla/chart/common.sh

id=${POD_NAME##*-}

quorum_needs_it() {
  local voter others=0
  ((id < VOTERS && VOTERS > 1)) || return 1
  for ((voter = 0; voter < VOTERS; voter++)); do
    if ((voter != id)) && is_ready "$(pod_host "$voter")"; then others=$((others + 1)); fi
  done
  ((others == VOTERS / 2))
}

# Without its DNS name, the release is being uninstalled.
while ((SECONDS < $1)) && is_ready "$(pod_host "$id")"; do
  quorum_needs_it || [[ $(replica_states "$id") == *" needed"* ]] || break
  sleep 1
done
