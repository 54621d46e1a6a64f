# Succeeds if systemd's messages about a unit (`journalctl -o short-unix`) show a crash loop at the time `now`.
#
# `state` is the unit's SubState. A crash loop is two or more exits in a row, with no run of more than two minutes and no
# manual start between them. It ends when the current run gets further than the last one: it becomes active and the
# last one did not, or it lasts twice as long.
#
# "Scheduled restart job" follows every exit, including one with status 0, which is how k3s exits when a component
# fails (k3s pkg/signals/signals.go). Some versions of systemd log "Stopped" between that message and "Starting".
function count_exit(time) {
  ran = begun ? time - begun : 0
  was_active = active ? time - active : 0
  exits = ran > 120 ? 1 : exits + 1
  begun = time; active = has_exited = 0
}
/: Scheduled restart job/ { count_exit($1); is_automatic = 1; next }
/\.service: (Failed with result|Deactivated successfully|Succeeded)/ { has_exited = 1; next }
/: Start request repeated too quickly/ { is_limited = 1; is_automatic = 0; next }
$4 == "Starting" || $4 == "Stopping" || $4 == "Stopped" {
  if (!is_automatic) { exits = is_limited = active = has_exited = 0; begun = $1 }
  if ($4 != "Stopped") is_automatic = 0
}
$4 == "Started" { active = $1; is_automatic = 0 }
END {
  if (state == "failed") exit !(is_limited && exits >= 2)
  if (state == "dead" || now - begun > 120) exit 1
  # systemd waits for RestartSec before it schedules the restart.
  if (has_exited) exit !(exits >= 1)
  if (exits < 2) exit 1
  if (state == "running") exit !(was_active && now - active <= 2 * was_active)
  exit !(now - begun <= 2 * ran)
}
