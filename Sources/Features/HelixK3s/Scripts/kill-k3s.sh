. data-dir.sh

# `helix_kill_k3s` stops k3s and its containers if it is installed. It prints nothing and never fails.
#
# It runs the current kill script instead of the installed one. That may be an older one or the official one, and both
# delete the contents of a volume that is mounted twice at one path.
helix_kill_k3s() {
  # Some installers leave no kill script; every node that has started has a password.
  [ -x /usr/local/bin/k3s-killall.sh ] || [ -e /etc/rancher/node/password ] || return 0
  # The kill script stops only the units with the default names.
  for helix_unit in $(helix_k3s_units | sed 1,2d); do systemctl stop "$helix_unit.service" >/dev/null 2>&1 || :; done
  helix_data=$helix_data sh -s >/dev/null 2>&1 <<'HELIX_KILL' || true
. k3s-killall.sh
HELIX_KILL
}
