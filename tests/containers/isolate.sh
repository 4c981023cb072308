#!/bin/bash
# Hides the machine's cgroups and settings from a container runtime, and then runs its arguments.
# cgroups.py starts it as the first process of new namespaces.
set -euo pipefail

if (($$ != 1)) || grep -q ' shared:' /proc/self/mountinfo; then
  echo "This script must run in its own PID and mount namespaces." >&2
  exit 1
fi

# Only the namespace's own cgroups are visible, and the rest of /sys is read-only.
cgroups=$(stat --file-system --format=%T /sys/fs/cgroup)
umount --lazy /sys
mount -t sysfs sysfs /sys
mount -o remount,bind,ro /sys
if [ "$cgroups" = cgroup2fs ]; then
  mount -t cgroup2 none /sys/fs/cgroup
else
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
fi

# Of the kernel's settings only those of its own network can be written. Plain files cover the
# six that a kubelet insists on, two of which dockerd raises too.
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

exec "$@"
