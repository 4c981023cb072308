#!/bin/bash
# The first process of a Kubernetes node, which nodes.py starts in new namespaces and in the node's
# folder. It hides the machine's settings, and then runs containerd, the kubelet and kube-proxy.
# Arguments: the node's name, address and zone.
set -euo pipefail

if (($$ != 1)) || grep -q ' shared:' /proc/self/mountinfo; then
  echo "This script must run in its own PID and mount namespaces." >&2
  exit 1
fi

# Only the node's own cgroups are visible, and the rest of /sys is read-only.
umount --lazy /sys
mount -t sysfs sysfs /sys
mount -o remount,bind,ro /sys
mount -t tmpfs none /sys/fs/cgroup
while IFS=: read -r _ controllers _; do
  name=${controllers#name=}
  folder=/sys/fs/cgroup/${name:-unified}
  mkdir "$folder"
  case $controllers in
  "") mount -t cgroup2 none "$folder" ;;
  name=*) mount -t cgroup -o "none,$controllers" none "$folder" ;;
  *) mount -t cgroup -o "$controllers" none "$folder" ;;
  esac
done </proc/self/cgroup

# Of the kernel's settings only those of the node's network can be written. Plain files cover the
# six that a kubelet insists on.
mount -t tmpfs none /run
mount --bind /proc/sys /proc/sys
mount -o remount,bind,ro /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,rw /proc/sys/net
for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  [ -e "/proc/sys/${pair%=*}" ] || continue
  cover=$(mktemp -p /run)
  echo "${pair#*=}" >"$cover"
  mount --bind "$cover" "/proc/sys/${pair%=*}"
done
mount --bind /dev/null /dev/kmsg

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
