#!/bin/sh
# Removes k3s and all its data from this host; written by helix-infra
[ "$(id -u)" -eq 0 ] || exec sudo "$0" "$@"

[ ! -x /usr/local/bin/k3s-killall.sh ] || /usr/local/bin/k3s-killall.sh
mounts_below() {
  for top; do
    parent=$(readlink -f "${top%/*}") || continue
    top=$parent/${top##*/}
    top=${top%/}/ awk '{ gsub(/\\040/, " ", $2) } index($2, ENVIRON["top"]) == 1 { print $2 }' /proc/self/mounts
  done
}
@own_data_functions@
mounted=$(@list_own_mounts@ mounts_below /etc/rancher/k3s /etc/rancher/node /run/k3s /run/flannel @whole_data_directory@ /var/lib/kubelet /var/lib/cni/)
if [ -n "$mounted" ]; then
  printf '%s\n' 'unmount these first, or their contents would be deleted:' "$mounted" >&2
  exit 78
fi
systemctl disable @service@.service 2>/dev/null
rm -f /etc/systemd/system/@service@.service /etc/systemd/system/@service@.service.env
systemctl daemon-reload
systemctl reset-failed @service@.service 2>/dev/null

if [ -e /etc/systemd/system/@other@.service ]; then
  echo "@other@ is still installed, so its files are kept" >&2
  rm -f /usr/local/bin/@service@-uninstall.sh
  exit 0
fi
for name in kubectl crictl ctr; do
  link=/usr/local/bin/$name
  case $(readlink "$link") in k3s | /usr/local/bin/k3s) rm -f "$link" ;; esac
done
@remove_own_data@
rm -rf /etc/rancher/k3s /etc/rancher/node /run/k3s /run/flannel @whole_data_directory@ /var/lib/kubelet
rm -f /usr/local/bin/k3s /usr/local/bin/k3s.prev /usr/local/bin/k3s-killall.sh
rm -f /usr/local/bin/@service@-uninstall.sh
