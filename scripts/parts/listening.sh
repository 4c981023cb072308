# shellcheck shell=bash
# Finds out when a broker is ready, for the banner of scripts/run. Sourced, not run.

# listening_ports PID: the TCP ports on which this process listens, one a line.
listening_ports() {
  local sockets address state inode
  sockets=$(readlink "/proc/$1/fd/"* 2>/dev/null) || true
  while read -r _ address _ state _ _ _ _ _ inode _; do
    if [[ $state = 0A && $sockets = *"socket:[$inode]"* ]]; then echo $((16#${address#*:})); fi
  done < <(grep -hs ' 0A ' "/proc/$1/net/tcp" "/proc/$1/net/tcp6")
}

# wait_listening PID PORT HTTP_PORT: prints PORT once the process listens on it; fails if the process
# ends first. If its settings name other ports instead, prints the lowest of them after a second.
wait_listening() {
  local ports others=0
  while [ -e "/proc/$1/exe" ]; do
    ports=$(listening_ports "$1" | sort -n | awk -v own="$2" -v http="$3" '$1 != http || $1 == own')
    if grep -qx "$2" <<<"$ports"; then echo "$2"; return; fi
    if [ -n "$ports" ] && ((++others > 20)); then head -n 1 <<<"$ports"; return; fi
    sleep 0.05
  done
  return 1
}

# broker_count PORT [TIMEOUT_SECONDS]: the number of brokers in the response to Metadata v1. Prints 0
# without a response: a broker binds its port before it opens its data, and may still fail.
broker_count() {
  local count
  count=$(
    exec 2>/dev/null 3<>"/dev/tcp/127.0.0.1/$1" || exit
    printf '\x00\x00\x00\x0e\x00\x03\x00\x01\x00\x00\x00\x01\xff\xff\x00\x00\x00\x00' >&3
    timeout --foreground "${2:-0}" od -An -j8 -N4 -tu4 --endian=big <&3
  ) 2>/dev/null || true
  echo $((count))
}

# wait_brokers COUNT PORT..: waits until each of these brokers reports at least so many brokers, so
# that a topic with that replication factor can be created. Fails after about 30 s.
wait_brokers() {
  local port end=$((SECONDS + 30))
  for port in "${@:2}"; do
    until [ "$(broker_count "$port" 1)" -ge "$1" ]; do
      [ "$SECONDS" -lt "$end" ] || return 1
      sleep 0.05
    done
  done
}

# console_url PID PORT: prints the URL if this process serves the console on that port without TLS.
console_url() {
  local page
  grep -qx "$2" <<<"$(listening_ports "$1")" || return 0
  page=$(
    exec 2>/dev/null 3<>"/dev/tcp/127.0.0.1/$2" || exit
    printf 'HEAD / HTTP/1.0\r\nHost: localhost\r\nAccept: text/html\r\n\r\n' >&3
    timeout --foreground 10 cat <&3
  ) 2>/dev/null || true
  if [[ $page = HTTP/1.?\ 200*text/html* ]]; then echo "http://localhost:$2/"; fi
}
