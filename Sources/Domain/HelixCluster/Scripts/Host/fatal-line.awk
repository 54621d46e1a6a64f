# Prints the line that explains the last exit in a unit's journal (`journalctl -o cat`).
#
# The first fatal message of a run is the cause, and later ones are its effects. Without one, it is the signal that
# killed k3s, the last output unless it is informational, or systemd's report of the exit.
function finish_run() {
  if (ended != "") line = fatal != "" ? fatal : usage != "" ? usage : ended ~ /code=(killed|dumped)/ ? ended : \
    output != "" ? output : ended
  fatal = usage = output = ended = ""
}
/ level=debug / { next }
/: Scheduled restart job|^Starting [^ ]*\.service|^Starting .*\.\.\.$/ { finish_run(); next }
/level=fatal|^FATA|Shutdown request received: |^panic: |^fatal error: |^F[0-9][0-9][0-9][0-9] / ||
/"level":"(fatal|panic)"|Failed at step EXEC spawning [^ ]*k3s:/ { if (fatal == "") fatal = $0; next }
/^Error: / { usage = $0; next }
/\.service: (Main process exited|Control process exited|Deactivated successfully|Succeeded)/ { ended = $0; next }
/^[^ ]*\.service: |^(Started|Stopping|Stopped|Failed to start) / { next }
{ output = $0 ~ /^[IW][0-9][0-9][0-9][0-9] |level=(info|warning)|"level":"(info|warn)"/ ? "" : $0 }
END {
  finish_run()
  print (line == "" ? "no message in the journal" : line)
}
