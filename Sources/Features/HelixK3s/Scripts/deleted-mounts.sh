# Shell functions that find the mounts whose contents an uninstall would delete.

. data-dir.sh
. own-data.sh

# `mounts_below DIRECTORY…` prints the mount points that `rm -r` would enter.
# The scripts installed on hosts contain a copy of this function.
#
# A directory that is itself a mount does not count: that is a disk for k3s, or the kubelet's own bind mount.
# `rm --one-file-system` is no substitute, since it enters a bind mount of the same file system.
mounts_below() {
  for top; do
    parent=$(readlink -f "${top%/*}") || continue
    top=$parent/${top##*/}
    top=${top%/}/ awk '{ gsub(/\\040/, " ", $2) } index($2, ENVIRON["top"]) == 1 { print $2 }' /proc/self/mounts
  done
}

# `helix_deleted_mounts` prints the mount points in the directories that the uninstall and kill scripts delete.
helix_deleted_mounts() {
  mounts_below /etc/rancher/k3s /etc/rancher/node /run/k3s /run/flannel /var/lib/rancher/k3s /var/lib/kubelet /var/lib/cni/
  [ -z "$helix_data_flag" ] || own_mounts "$helix_data"
}
