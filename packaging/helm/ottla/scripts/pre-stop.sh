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

# During an outage of DNS the other pods look stopped, and this pod's successor could not join.
has_dns() {
  ((VOTERS == 1)) || getent hosts "$POD_DOMAIN." >/dev/null
}

is_spare() {
  has_dns && ! quorum_needs_it && [[ $(replica_states "$id") != *" needed"* ]] && has_dns
}

# Unlike getent, nslookup tells a name that does not exist from a server that does not respond.
is_unknown() {
  [[ $(nslookup -type=a "$1." 2>&1) == *NXDOMAIN* ]]
}

# An uninstall removes the Services. Scaling to 0 and the namespace's deletion keep them, but leave
# only terminating pods. So does deleting all pods; the minute lets the first of those return.
last_seen=$SECONDS
while ((SECONDS < $1)) && is_ready localhost && ! is_spare && ! is_unknown "$POD_DOMAIN"; do
  is_unknown "$SET_NAME-ready.${POD_DOMAIN#*.}" || last_seen=$SECONDS
  ((SECONDS - last_seen < 60)) || break
  sleep 1
done
