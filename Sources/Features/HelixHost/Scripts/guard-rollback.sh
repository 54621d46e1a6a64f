# Rolls back a change that has locked the host out, and removes the timer that runs this script.
#
# It is stored on the host and runs without `set -e`, so one failure does not prevent the rest of the rollback.

# Pairs of a backup directory and the path to restore. A backup without `content` means that the path did not exist.
set -- "$@"
# A unit, and the systemctl commands that restore its state, one per line; may be empty.
unit=${unit?}
commands=${commands?}
# A file in /proc/sys and its former value; may be empty.
parameter=${parameter?}
value=${value?}

. guard-timer.sh # from the caller

# A different fence means that a newer run has logged in, so the host is reachable.
if [ "$(cat /var/lib/helix-infra/fence* 2>/dev/null)" = "$(cat "$timer_directory/runs")" ]; then
  : >"$timer_directory/taken-back"
  while [ $# -gt 0 ]; do
    if [ -d "$1" ]; then
      rm -f "$2"
      [ ! -e "$1/content" ] || cp -a "$1/content" "$2"
      sync "$2" "${2%/*}" 2>/dev/null || :
    fi
    shift 2
  done
  printf '%s\n' "$commands" | while read -r verb option; do
    [ -z "$verb" ] || systemctl "$verb" ${option:+"$option"} -- "$unit" </dev/null
  done
  if [ -n "$parameter" ]; then
    printf '%s\n' "$value" >"$parameter"
    # The kernel does not restore addresses and routes that it has dropped.
    systemctl try-restart networking systemd-networkd NetworkManager 2>/dev/null || :
  fi
fi
helix_remove_timer
