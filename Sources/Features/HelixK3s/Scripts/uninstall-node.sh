# Stops k3s, uninstalls it with its data, and removes the files that helix-infra added to the node.
#
# It exits with 78 and lists the mount points if the contents of a mount would be deleted.

# The path of the uninstall script for the role of the node.
installed_script=${installed_script?}
# `server` or `agent`, and the default name of its unit.
role=${role?}
default_service=${default_service?}
# See `NetworkCleanup`.
set -- "$@"

. kill-k3s.sh
. deleted-mounts.sh
. keepalived.sh

helix_kill_k3s "$@"

mounted=$(helix_deleted_mounts)
if [ -n "$mounted" ]; then
  printf '%s\n' 'unmount these first, or their contents would be deleted:' "$mounted" >&2
  exit 78
fi

# A later installation would use Cilium's CNI configuration. Cilium renames those of other plugins (cilium
# cilium-dbg/cmd/post_uninstall_cleanup.go).
rm -f /etc/cni/net.d/05-cilium.conf /etc/cni/net.d/05-cilium.conflist
for file in /etc/cni/net.d/*.cilium_bak; do
  [ ! -f "$file" ] || [ -e "${file%.cilium_bak}" ] || mv "$file" "${file%.cilium_bak}"
done

# An uninstall script only removes the unit with the default name, and keeps the data if it finds another one.
service=$(helix_k3s_service "$role")
service=${service:-$default_service}
rm -f "/etc/systemd/system/$service.service.d/zz-helix-infra.conf" /etc/rancher/k3s/helix-infra.env* \
  "/etc/systemd/system/$service.service.d/zz-helix-infra-environment.conf"*
if [ "$service" != "$default_service" ]; then
  systemctl disable --quiet --now "$service.service"
  rm -f "/etc/systemd/system/$service.service" "/etc/systemd/system/$service.service.env"
fi

# Runs an uninstall script. The stored kill script, which it calls, reports every process that exits while it reads
# /proc. That is harmless, and a fix in that script would change a file on every node.
run_uninstall() {
  status=0
  { errors=$("$@" 2>&1 >&3 3>&-) || status=$?; } 3>&1
  [ -z "$errors" ] || printf '%s\n' "$errors" | sed '\|k3s-killall\.sh: .*/proc/[0-9]*/cmdline|d' >&2
  return "$status"
}

# The installed script is preferred: the official installer's removes more than ours. But it ignores a custom data
# directory, or deletes all that is in it (k3s install.sh, `create_uninstall`).
if [ -n "$helix_data_flag" ]; then
  run_uninstall env helix_data="$helix_data" sh -s <<'HELIX_UNINSTALL'
. k3s-uninstall-custom.sh # from the caller
HELIX_UNINSTALL
elif [ -x "$installed_script" ]; then
  run_uninstall "$installed_script"
else
  run_uninstall sh -s <<'HELIX_UNINSTALL'
. k3s-uninstall.sh # from the caller
HELIX_UNINSTALL
fi

# The next owner of the machine must not learn the cluster's tokens.
state=/var/lib/helix-infra
rm -f "$state/k3s-components" "$state/k3s-upgrade" "$state"/k3s-upgrade.*
rm -f "$state/k3s-trial" "$state"/k3s-trial.* "$state/k3s-taken-back" /usr/local/bin/k3s.next \
  "$state/k3s-tokens" "$state/k3s-tokens.key" "$state/k3s-authorities" "$state/k3s-service-files" \
  "$state/k3s-restore" "$state"/k3s-restore.* "$state/k3s-binary" "$state/sources"
# The output of a restart may have the settings; see crash-cause.sh.
for output in "$state"/steps/*/output*; do
  ! grep -qs 'helix-raw ' "$output" || rm -f "$output"
done

# Remove the files of `k3s.files`; see `FileMarker`. A staged marker does not claim the current file.
for marker in "$state"/k3s-files/*.path*; do
  if [ ! -f "$marker" ] || ! read -r _ file <"$marker"; then continue; fi
  rm -f "$file.next"
  case $marker in *.path) rm -f "$file" ;; *.old) rm -f "$file.old" ;; esac
done
rm -rf "$state/k3s-files" "$state/k3s-tracked-files"

# Remove the check for the active site; see `SiteCheckFiles`.
systemctl disable --quiet --now helix-place.timer 2>/dev/null || true
rm -f "$state/place-request" "$state/place-check" /etc/systemd/system/k3s.service.d/helix-place.conf \
  /etc/systemd/system/helix-place.service /etc/systemd/system/helix-place.timer "$state/place" "$state/place-generation"
rmdir "/etc/systemd/system/$service.service.d" 2>/dev/null || true

# Remove the autoscaler, whose configuration has the Linode API token; see `AutoscalerService`.
if [ -d /etc/helix-infra/autoscaler ]; then
  systemctl disable --quiet --now helix-autoscaler.socket helix-autoscaler.service 2>/dev/null || true
  rm -rf /etc/systemd/system/helix-autoscaler.socket /etc/systemd/system/helix-autoscaler.service \
    /usr/local/bin/helix-autoscaler /etc/helix-infra/autoscaler
fi

# Otherwise the host would keep claiming the virtual IP; see `VirtualIP`.
helix_remove_keepalived

