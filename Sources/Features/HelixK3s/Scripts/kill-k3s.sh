. data-dir.sh
. clean-network.sh

# Runs the current kill script instead of the installed one. That may be an older one or the official one, and both
# delete the contents of a volume that is mounted twice at one path.
helix_kill_script() {
  helix_data=$helix_data sh -s <<'HELIX_KILL'
. k3s-killall.sh # from the caller
HELIX_KILL
}

# `helix_kill_k3s ENDPOINT OWN…` stops k3s and its containers if it is installed. It prints nothing and never fails.
helix_kill_k3s() {
  # Some installers leave no kill script; every node that has started has a password.
  [ -x /usr/local/bin/k3s-killall.sh ] || [ -e /etc/rancher/node/password ] || return 0
  for helix_unit in $(helix_k3s_units); do systemctl stop "$helix_unit.service" >/dev/null 2>&1 || :; done
  # shellcheck disable=SC2046  # Each address is one word.
  helix_kill_pods helix_kill_script "${@:-}" \
    $(helix_all_settings | awk -F '\t' '$2 == "node-ip" { gsub(",", " ", $4); print $4 }')
}
