# Prints the line that explains the last exit in a unit's journal (`journalctl -o cat`), without secrets.
#
# The first fatal message of a run is the cause, and later ones are its effects. Without one, it is the signal that
# killed k3s, the last output unless it is informational, or systemd's report of the exit.
#
# The files before the journal hold secrets: `part` is `token` for a token file, and `settings` for YAML or variables.
function keep_secret(text) { if (length(text) >= 6) secrets[text] }
function finish_run() {
  if (ended != "") line = fatal != "" ? fatal : usage != "" ? usage : ended ~ /code=(killed|dumped)/ ? ended : \
    output != "" ? output : ended
  fatal = usage = output = ended = ""
}
part == "token" { sub(/^K10[0-9a-f]*::([^:]*:)?/, ""); keep_secret($0); next }
part == "settings" {
  key = tolower($0); sub(/[:=].*/, "", key)
  if (key ~ /token|secret|password|access.key|auth|datastore.endpoint/ && key !~ /file/) {
    sub(/^[^:=]*[:=][ \t]*["\047]?/, ""); sub(/["\047]?[ \t\r]*$/, ""); sub(/^K10[0-9a-f]*::([^:]*:)?/, "")
    keep_secret($0)
    if (match($0, /joinKey=[^,]*/)) keep_secret(substr($0, RSTART + 8, RLENGTH - 8))
  }
  next
}
/: Scheduled restart job|^Starting [^ ]*\.service|^Starting .*\.\.\.$/ { finish_run(); next }
/level=fatal|^FATA|Shutdown request received: |^panic: |^fatal error: |^F[0-9][0-9][0-9][0-9] / ||
/"level":"(fatal|panic)"|Failed at step EXEC spawning [^ ]*k3s:/ { if (fatal == "") fatal = $0; next }
/^Error: / { usage = $0; next }
/\.service: (Main process exited|Control process exited|Deactivated successfully|Succeeded)/ { ended = $0; next }
/^[^ ]*\.service: |^(Started|Stopping|Stopped|Failed to start) / { next }
{ output = $0 ~ /^[IW][0-9][0-9][0-9][0-9] |level=(info|warning)|"level":"(info|warn)"/ ? "" : $0 }
END {
  finish_run()
  # The longest first, so that no part of a secret remains when it contains another one.
  while (1) {
    longest = ""
    for (secret in secrets) if (length(secret) > length(longest)) longest = secret
    if (longest == "") break
    delete secrets[longest]
    rest = line; line = ""
    while (at = index(rest, longest)) {
      line = line substr(rest, 1, at - 1) "<redacted>"; rest = substr(rest, at + length(longest))
    }
    line = line rest
  }
  gsub(/::(server|node):[^ "\\]+/, "::<redacted>", line)
  gsub(/[^ "\/:]+:[^ "\/]+@/, "<redacted>@", line)
  print (line == "" ? "no message in the journal" : line)
}
