# Runs the commands of `rollout.checks` on a canary.
#
# The BASELINE file lists the checks that passed before the change. It identifies each by a checksum of its command, so
# it stays valid if the checks are edited before an interrupted restart is resumed.

helix_checked_node=${helix_checked_node?}

# `helix_checks_each FUNCTION BASELINE` calls `FUNCTION BASELINE SECONDS COMMAND` for each check, until a call fails.
helix_checks_each() (
  visit=$1 baseline=$2
set -- "$@"
  while [ $# -gt 0 ]; do
    "$visit" "$baseline" "$1" "$2" || exit 1
    shift 2
  done
)

helix_check_id() { printf '%s' "$1" | cksum; }

# helix_check_title COMMAND
helix_check_title() { printf '%s\n' "$1" | awk 'NF { if (n++) { printf " ..."; exit } printf "%s", $0 }'; }

# `helix_check_run SECONDS COMMAND` runs a check once. If it fails, this prints how, and the end of its output.
#
# Descriptor 9 is the lock of the restart. A process that the check leaves running must not hold it, and may keep the
# pipe open, so `tail` has a timeout too.
helix_check_run() (
  exec </dev/null 9>&-
  result=$({
    {
      status=0
      HELIX_NODE=$helix_checked_node timeout -k 2 "$1" sh -ec "$2" 2>&1 3>&- || status=$?
      echo "$status" >&3
    } 2>/dev/null | timeout "$(($1 + 3))" tail -n 3 || :
  } 3>&1)
  status=${result%%[!0-9]*}
  case $status in
  0) exit 0 ;;
  124) printf 'timed out after %s s' "$1" ;;
  *) printf 'exit status %s' "$status" ;;
  esac
  printf '%s\n' "${result#"$status"}"
  exit 1
)

# The executor shows every line that starts with `Command.notePrefix`.
helix_check_record() {
  if failure=$(helix_check_run "$2" "$3"); then
    helix_check_id "$3" >>"$1"
  else
    printf 'helix-note warning: check "%s" failed before the change and is ignored: %s\n' \
      "$(helix_check_title "$3")" "$(printf '%s' "$failure" | tr '\n' ' ')"
  fi
}

# The pauses let a check survive the few seconds for which a restart may interrupt a service.
helix_check_verify() {
  grep -qxF "$(helix_check_id "$3")" "$1" 2>/dev/null || return 0
  for attempt in 1 2 3; do
    [ "$attempt" = 1 ] || sleep 5
    if failure=$(helix_check_run "$2" "$3"); then return 0; fi
  done
  printf 'check "%s" failed three times in a row: %s\n' "$(helix_check_title "$3")" "$failure"
  return 1
}

# `helix_checks_before BASELINE` runs each check once and records those that pass. It fails only if it cannot write.
helix_checks_before() {
  rm -f "$1" "$1.new"
  helix_checks_each helix_check_record "$1.new" || return 1
  [ -e "$1.new" ] || return 0
  sync "$1.new" 2>/dev/null || :
  mv -f "$1.new" "$1"
}

# `helix_checks_poll BASELINE` runs the checks that passed before. It repeats one that fails, and prints the reason and
# fails if that happens three times in a row.
helix_checks_poll() { helix_checks_each helix_check_verify "$1"; }
