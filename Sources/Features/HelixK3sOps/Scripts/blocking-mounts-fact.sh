# Prints `mount PATH` for each mount that would make uninstall-node.sh fail, and `whole` at the end.
#
# The mounts of pods and containers are skipped, because k3s-killall.sh unmounts them first.

. data-dir.sh
. deleted-mounts.sh

helix_deleted_mounts | while IFS= read -r helix_mount; do
  case $helix_mount in
  /run/k3s/* | /var/lib/kubelet/pods/* | /var/lib/kubelet/plugins/*) ;;
  "$helix_data"/agent/containerd/tmpmounts/* | "$helix_data"/agent/containerd/*/snapshots/*/fs) ;;
  *) printf 'mount %s\n' "$helix_mount" ;;
  esac
done
echo whole
