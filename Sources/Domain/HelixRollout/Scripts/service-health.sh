# `helix_service_is_active UNIT` succeeds if the unit is active and has no pending job. Right after a restart was
# requested, the old process may still be active.
helix_service_is_active() {
  helix_job=$(systemctl show -p Job "$1" | cut -d= -f2)
  [ "${helix_job:-0}" = 0 ] && systemctl is-active --quiet "$1"
}
