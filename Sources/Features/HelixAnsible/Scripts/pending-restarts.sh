# `helix_restarts` prints what may restart the host: a scheduled shutdown, processes whose command line names one, and
# Ansible's asynchronous jobs in their first minute.
#
# `poll: 0` returns before the job has started its command (ansible/modules/async_wrapper.py, `_run_module`).
helix_restarts() {
  cat /run/systemd/shutdown/scheduled 2>/dev/null || true
  grep -lsaE '(^|[^a-z-])([r]eboot|[s]hutdown|[p]oweroff)([^a-z-]|$)' /proc/[0-9]*/cmdline || true
  # shellcheck disable=SC2013  # The paths contain no blanks.
  for helix_job in $(grep -lsa '[a]sync_wrapper' /proc/[0-9]*/cmdline); do
    find "${helix_job%/*}" -maxdepth 0 -mmin -1 2>/dev/null || true
  done
}
