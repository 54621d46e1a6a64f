#!/bin/sh
# Entry point of rancher/k3s-upgrade, with the checks of k3s-io/k3s-upgrade's scripts/upgrade.sh.
# usage: k3s-upgrade upgrade | prepare PLAN
set -eu

fail() {
  echo "$*" >&2
  exit 1
}

# Any command line that matches counts, whether or not it is k3s. Containers are excluded only if several match.
find_k3s() {
  pids=
  for process in /proc/[0-9]*; do
    if tr '\0' ' ' 2>/dev/null <"$process/cmdline" | grep -E '(^| |/)k3s .*(server|agent)' |
      grep -qvE 'init|grep|channelserver|supervise-daemon'; then
      pids="$pids ${process#/proc/}"
    fi
  done
  for pid in $pids; do
    if [ "$pids" = " $pid" ] || [ "$(readlink "/proc/$pid/ns/pid")" = "$(readlink /proc/1/ns/pid)" ]; then
      set -- "$@" "$pid"
    fi
  done
  [ $# -gt 0 ] || fail '[ERROR]  No K3s pids found; is K3s running on this host?'
  if [ $# -gt 1 ]; then
    for pid; do echo "$pid $(tr '\0' ' ' <"/proc/$pid/cmdline")"; done
    fail '[ERROR]  Found multiple K3s pids'
  fi
  pid=$1
  binary=/host$(tr '\0' ' ' <"/proc/$pid/cmdline" | cut -d ' ' -f 1)
  [ -f "$binary" ] || fail "[ERROR]  Failed to fetch the k3s binary path from pid $pid"
}

version_number() { "$1" -v | awk -F '[v.+-]' 'NR == 1 { printf "1%03d%03d%03d", $3, $4, $5 }'; }

# The real script asks `k3s kubectl version`. The lab's k3s has the date in its first lines.
build_date() { grep -a -m 1 '^# built ' "$1" | cut -d ' ' -f 3; }
build_month() { build_date "$1" | cut -c 1-4,6-7; }

# refuse_older OLD NEW: the suffix +k3sN and the day of the build are not compared.
refuse_older() {
  [ "$(version_number "$1")" -le "$(version_number "$2")" ] ||
    fail "Error: Current $("$1" -v | head -n 1) is higher than $("$2" -v | head -n 1)"
  [ "$(build_month "$1")" -le "$(build_month "$2")" ] ||
    fail "Error: Current build date $(build_date "$1") is more recent than $(build_date "$2")"
}

# Equal binaries end the Job without a restart, even if the running process is still the old version.
upgrade() {
  find_k3s
  if cmp -s /opt/k3s "$binary"; then
    echo '[INFO]  Binary already been replaced'
    return
  fi
  refuse_older "$binary" /opt/k3s
  cp /opt/k3s "$binary"
  kill -TERM "$pid"
}

server_versions() {
  kubectl get nodes -l node-role.kubernetes.io/control-plane \
    -o 'jsonpath={range .items[*]}{.status.nodeInfo.kubeletVersion}{"\n"}{end}' | sort -u | tr + -
}

# Neither wait has a limit: a missing Plan or a server that is down blocks the Job until its deadline.
prepare() {
  [ -n "${1:-}" ] || fail '[ERROR]  Control-plane Plan name was not passed to the prepare step. Exiting'
  until applying=$(kubectl get plan "$1" -o 'jsonpath={.status.applying[*]}') && [ -z "$applying" ]; do
    echo "[INFO]  Waiting for the Plan $1"
    sleep 5
  done
  until [ "$(server_versions)" = "$SYSTEM_UPGRADE_PLAN_LATEST_VERSION" ]; do
    echo "[INFO]  Waiting for all control-plane nodes to run $SYSTEM_UPGRADE_PLAN_LATEST_VERSION"
    sleep 5
  done
}

"$@"
