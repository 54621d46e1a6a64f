# `helix_without_debug COMMAND…` runs a command that calls k3s, and then prints its stderr without the debug log.
#
# With `debug`, every subcommand of k3s, including kubectl, first logs its arguments (k3s cmd/k3s/main.go, `findDebug`
# and `stageAndRun`; since v1.29.10). A script that searches or quotes the errors must not see those lines.
helix_without_debug() {
  helix_debug_status=0
  { helix_debug_log=$("$@" 2>&1 >&3 3>&-) || helix_debug_status=$?; } 3>&1
  [ -z "$helix_debug_log" ] || printf '%s\n' "$helix_debug_log" | sed '/^time="[^"]*" level=debug /d' >&2
  return "$helix_debug_status"
}
