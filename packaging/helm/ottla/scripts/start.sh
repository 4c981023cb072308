#!/bin/bash
# Starts the broker with the settings that differ between pods. Its id is the pod's number.
# shellcheck source=packaging/helm/ottla/scripts/common.sh
. /etc/ottla/chart/common.sh

id=${POD_NAME##*-}
roles=broker
listeners=CLIENT://:9092,INTERNAL://:9091
advertised=CLIENT://$(pod_host "$id"):9092,INTERNAL://$(pod_host "$id"):9091
if ((id < VOTERS)); then
  roles+=,controller
  listeners+=,CONTROLLER://:9093
fi
if [ -n "${EXTERNAL_HOST-}" ]; then
  host=${EXTERNAL_HOST//'{id}'/$id} port=${EXTERNAL_PORT:-9094}
  [[ $host != *:* ]] || host="[$host]"
  [ -z "${FIRST_NODE_PORT-}" ] || port=$((FIRST_NODE_PORT + id))
  listeners+=,EXTERNAL://:9094
  advertised+=,EXTERNAL://$host:$port
fi
settings=("node.id=$id" "process.roles=$roles" "listeners=$listeners"
  "advertised.listeners=$advertised")
[ ! -s /run/ottla/rack ] || settings+=("broker.rack=$(</run/ottla/rack)")

rm -f /run/ottla/ready-since
write_client_settings
if [ -d /etc/ottla/tls ]; then
  while sleep 10; do write_keystore || true; done &
fi
exec ottla server /etc/ottla/chart/server.properties "${settings[@]/#/--override=}"
