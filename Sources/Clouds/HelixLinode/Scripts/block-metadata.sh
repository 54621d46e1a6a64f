#!/bin/sh
# Pods must not read this machine's user data; written by helix-infra
# Adds routing rules that block the metadata service, and fails with a message if it cannot. The machine's own requests
# still reach the service, because Linode's CSI driver uses it to find out where it runs.
rule() {
  number=$1
  shift
  # The rule already exists when the agent restarts.
  ip "$family" rule add pref "$number" to "$address" "$@" protocol kernel 2>/dev/null ||
    ip "$family" rule show pref "$number" | grep -qF "$address"
}
close() {
  family=$1 address=$2
  rule 5 iif lo lookup main && rule 6 blackhole && return
  echo "pods could read this machine's user data at $address" >&2
  exit 1
}
close -4 169.254.169.254
[ ! -e /proc/net/if_inet6 ] || close -6 fd00:a9fe:a9fe::1
