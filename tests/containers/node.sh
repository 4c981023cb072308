#!/bin/bash
# The first process of a Kubernetes node, which nodes.py starts under isolate.sh and in the node's
# folder. It runs containerd, the kubelet and kube-proxy.
# Arguments: the node's name, address and zone.
set -euo pipefail

if (($$ != 1)); then
  echo "This script must be started by isolate.sh." >&2
  exit 1
fi

mount -t tmpfs none /run
hostname "$1"
mkdir -p lib log
mount --bind lib /var/lib
mount --bind log /var/log
mount --make-rshared /
echo 1 >/proc/sys/net/ipv4/ip_forward

containerd --config containerd.toml >>containerd.log 2>&1 &
until ctr version >/dev/null 2>&1; do sleep 0.5; done
[ -e imported ] || ctr --namespace k8s.io images import ../images.tar
touch imported
kubelet --config kubelet.yaml --kubeconfig ../config --node-ip "$2" \
  --node-labels "topology.kubernetes.io/zone=$3" >>kubelet.log 2>&1 &
# The zeros keep it from changing the machine's connection tracking.
kube-proxy --kubeconfig ../config --cluster-cidr 10.244.0.0/16 --oom-score-adj 0 \
  --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 \
  --conntrack-tcp-timeout-close-wait 0 >>kube-proxy.log 2>&1 &
wait
