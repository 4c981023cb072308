#!/bin/bash
# The first process of Docker's engine, which docker_engine.py starts under isolate.sh and in the
# folder of its configuration. It ends, and all containers with it, when either daemon does.
set -euo pipefail

if (($$ != 1)); then
  echo "This script must be started by isolate.sh." >&2
  exit 1
fi

# Docker 20.10 writes a key to /etc/docker.
mkdir etc work bin
mount -t overlay -o "lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/work" none /etc
# It would also load br_netfilter, which subjects the machine's bridges to its firewall.
ln -s /bin/true bin/modprobe
PATH=$PWD/bin:$PATH

containerd --config containerd.toml &
dockerd --config-file daemon.json &
wait -n
