#!/bin/bash
# The init container: stores the label $1 of the pod's node, which the downward API does not offer.
set -euo pipefail

host=$KUBERNETES_SERVICE_HOST
[[ $host != *:* ]] || host="[$host]"
echo "Authorization: Bearer $(</etc/ottla/api/token)" |
  curl --fail --silent --show-error --noproxy '*' --max-time 10 --retry 5 --retry-all-errors \
    --cacert /etc/ottla/api/ca.crt --header @- \
    "https://$host:$KUBERNETES_SERVICE_PORT/api/v1/nodes/$NODE_NAME?pretty=true" |
  awk -F '"' -v label="$1" '
    $2 == "labels" { inside = 1 }
    /}/ { inside = 0 }
    inside && $2 == label { printf "%s", $4 }' >/run/ottla/rack
[ -s /run/ottla/rack ] || echo "Node $NODE_NAME has no label $1, so the broker has no rack."
