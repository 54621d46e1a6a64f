# Starts the rollback timer, then makes a change that can lock the host out. A change that fails is rolled back at once.

seconds=${seconds?}
# The texts of two complete scripts, to be stored on the host: the change, and guard-rollback.sh.
change=${change?}
rollback=${rollback?}
# The exit status that reports a rollback.
rolled_back=${rolled_back?}

. guard-timer.sh # from the caller

umask 077
mkdir -p "$timer_directory"
helix_start_timer "$seconds" "$rollback"
printf '%s\n' 'umask 022' "$change" >"$timer_directory/change"
if ! sh -eu "$timer_directory/change"; then
  sh "$timer_directory/script"
  rm -rf "$timer_directory"
  exit "$rolled_back"
fi
