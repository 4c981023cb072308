#!/bin/bash
# The startup probe: passes once this broker's replicas are in sync. Until then neither a rolling
# upgrade nor an eviction takes the next pod.
# shellcheck source=packaging/helm/ottla/scripts/common.sh
. /etc/ottla/chart/common.sh

is_ready localhost || fail "The broker is starting."
[ -e /run/ottla/ready-since ] || echo "$EPOCHSECONDS" >/run/ottla/ready-since

# A leader may just not have reached this broker yet. But a partition that has lost its majority
# must not keep the pod out of the Service for good.
pending='lagging|leaderless'
((EPOCHSECONDS - $(</run/ottla/ready-since) < 120)) || pending=lagging
states=$(replica_states "${POD_NAME##*-}")
! grep -E -m 5 " ($pending)$" <<<"$states"
