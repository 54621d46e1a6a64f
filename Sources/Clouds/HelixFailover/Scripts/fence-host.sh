# Stops k3s and every container, disables k3s at boot, and records the active site. Prints only errors.
#
# It continues after a failure, because the disk may be read-only, and fails only if k3s cannot be stopped.

active_site=${active_site?}
# See `NetworkCleanup`.
set -- "$@"

. kill-k3s.sh
status=0
{ mkdir -p /etc/rancher && echo "$active_site" >/etc/rancher/helix-moved; } || true
for unit in $(helix_k3s_units); do
  systemctl cat "$unit.service" >/dev/null 2>&1 || continue
  systemctl stop "$unit.service" || status=1
  systemctl disable --quiet "$unit.service" || true
done
helix_kill_k3s "$@"
# k3s must stay disabled after a power loss.
timeout 10 sync /etc/rancher/helix-moved /etc/rancher /etc/systemd/system/multi-user.target.wants 2>/dev/null || true
exit "$status"
