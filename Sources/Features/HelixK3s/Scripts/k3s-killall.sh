#!/bin/sh
# Stops k3s and all its containers; written by helix-infra
[ "$(id -u)" -eq 0 ] || exec sudo "$0" "$@"

for unit in k3s k3s-agent; do
  systemctl stop "$unit.service" 2>/dev/null
done

# Containers outlive k3s by design: end each shim with all that runs below it.
descendants() {
  # A `children` file covers only one thread, and requires CONFIG_PROC_CHILDREN (proc(5)).
  level=$1
  while [ -n "$level" ]; do
    level=$(grep -lsx "$(echo "$level" | sed 's/^/PPid:./')" /proc/[0-9]*/status | cut -d / -f 3)
    echo "$level"
  done
}
for process in /proc/[0-9]*; do
  case $(tr '\0' ' ' <"$process/cmdline" 2>/dev/null) in
  @shims@)
    shim=${process#/proc/}
    for pid in $(descendants "$shim") "$shim"; do kill -9 "$pid" 2>/dev/null; done ;;
  esac
done

@stop_docker_pods@
# umount hangs if a volume's server is gone (k3s-io/k3s#8520). After one timeout, mounts are only detached.
# -f is not used, because it also fails the requests of the host's own mounts of that NFS export.
has_hung=
unmount() {
  limit=$1
  shift
  # shellcheck disable=SC2016  # The inner shell expands these.
  timeout -s KILL "$limit" sh -c 'umount "$@" "$0" && { rmdir "$0" || rm -f "$0"; } 2>/dev/null' "$@"
}
# Innermost mounts first; another one may be below, so nothing is deleted recursively.
awk '{ print $2 }' /proc/self/mounts | sort -r | sed 's/\\/&0/g' | while read -r place; do
  case $place in
  /run/k3s/* | /var/lib/kubelet/pods/* | /var/lib/kubelet/plugins/* | /run/netns/cni-* | \
    @data@/agent/containerd/tmpmounts/* | @data@/agent/containerd/*/snapshots/*/fs)
    place=$(printf %b "$place")
    if [ -z "$has_hung" ]; then
      unmount 20 "$place"
      [ $? -lt 124 ] || has_hung=yes
    fi
    [ -z "$has_hung" ] || unmount 2 "$place" -c -i -l ;;
  esac
done

# k3s bundles ip and iptables for hosts that have none.
for bin in @custom_binaries@ /var/lib/rancher/k3s/data/*/bin; do PATH=$PATH:$bin:$bin/aux; done
if command -v ip >/dev/null 2>&1; then
  # shellcheck disable=SC2010  # CNI names its namespaces by UUID.
  for name in $(ls /run/netns 2>/dev/null | grep '^cni-'); do ip netns delete "$name"; done
  for link in cni0 flannel.1 flannel-v6.1 flannel-wg flannel-wg-v6 kube-ipvs0; do
    ip link delete "$link" 2>/dev/null
  done
fi
mounts_below() {
  for top; do
    parent=$(readlink -f "${top%/*}") || continue
    top=$parent/${top##*/}
    top=${top%/}/ awk '{ gsub(/\\040/, " ", $2) } index($2, ENVIRON["top"]) == 1 { print $2 }' /proc/self/mounts
  done
}
[ -n "$(mounts_below /var/lib/cni/)" ] || rm -rf /var/lib/cni/

for tables in iptables ip6tables; do
  command -v "$tables-save" >/dev/null 2>&1 || continue
  "$tables-save" | grep -v -e KUBE- -e CNI- -e flannel -e FLANNEL | "$tables-restore"
done
