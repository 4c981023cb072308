# shellcheck shell=bash
# Finds out when a broker has bound its port, for the banner of scripts/run. Sourced, not run.

# listening_ports PID: the TCP ports on which this process listens, one a line.
listening_ports() {
  local sockets address state inode
  sockets=$(readlink "/proc/$1/fd/"* 2>/dev/null) || true
  while read -r _ address _ state _ _ _ _ _ inode _; do
    if [[ $state = 0A && $sockets = *"socket:[$inode]"* ]]; then echo $((16#${address#*:})); fi
  done < <(grep -hs ' 0A ' "/proc/$1/net/tcp" "/proc/$1/net/tcp6")
}

# wait_listening PID PORT: prints PORT once the process listens on it; fails if the process ends
# first. If its settings name other ports instead, prints the lowest of them after a second.
wait_listening() {
  local ports others=0
  while [ -e "/proc/$1/exe" ]; do
    ports=$(listening_ports "$1" | sort -n)
    if grep -qx "$2" <<<"$ports"; then echo "$2"; return; fi
    if [ -n "$ports" ] && ((++others > 20)); then head -n 1 <<<"$ports"; return; fi
    sleep 0.05
  done
  return 1
}

# responds PORT: sends ApiVersions v0 to the port and waits for the response. Fails if the broker
# ends instead: it binds its port before it opens its data.
responds() (
  exec 2>/dev/null 3<>"/dev/tcp/127.0.0.1/$1" || exit 1
  printf '\x00\x00\x00\x0a\x00\x12\x00\x00\x00\x00\x00\x01\xff\xff' >&3
  [ "$(head -c 4 <&3 | wc -c)" = 4 ]
)
