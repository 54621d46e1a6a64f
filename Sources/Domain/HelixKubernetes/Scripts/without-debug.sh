# `helix_without_debug COMMAND…` runs a command that calls k3s, and then prints its stderr without the debug log.
#
# With `debug`, every subcommand of k3s, including kubectl, first logs its arguments (k3s cmd/k3s/main.go, `findDebug`
# and `stageAndRun`; since v1.29.10). A script that searches or quotes the errors must not see those lines.
helix_without_debug() {
  helix_exit=0
  { helix_stderr=$("$@" 2>&1 >&3 3>&-) || helix_exit=$?; } 3>&1
  [ -z "$helix_stderr" ] || printf '%s\n' "$helix_stderr" | sed '/^time="[^"]*" level=debug /d' >&2
  return "$helix_exit"
}
