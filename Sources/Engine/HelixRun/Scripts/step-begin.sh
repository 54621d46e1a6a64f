# Starts a background step, unless it is running or has a result that can be reused, and prints its record.
#
# If the same step is running with another script, this starts nothing. It prints `helix-earlier KEY`
# and that record instead.

step_id=${step_id?}
run_id=${run_id?}
# Such as `alice on laptop`.
run_owner=${run_owner?}
# Whether a recent success that no run has seen is reused.
keeps_result=${keeps_result?}
# Seconds after which the runner stops the script.
timeout=${timeout?}
# The content of the two files that are stored in the record; it never appears on a command line.
script=${script?}
runner=${runner?}

. step-record.sh # from the caller

# A key is the slug of the step, a dash, and a digest of 16 digits that depends on the script.
exit_if_another_script_runs() {
  for step in "$steps/${key%-*}"-????????????????; do
    [ "$step" != "$steps/$key" ] || continue
    # Long step IDs can share a slug. A record without `step-id` is assumed to belong to this step.
    if [ -s "$step/step-id" ] && [ "$(cat "$step/step-id")" != "$step_id" ]; then continue; fi
    helix_read_step
    if [ "$state" = running ] || [ "$state" = starting ]; then
      echo "helix-earlier ${step##*/}"
      helix_print_step
      exit 0
    fi
  done
  step=$steps/$key
}

needs_start() {
  case $state in
    running | starting) return 1 ;;
    finished)
      if [ "$owner" = "$run_id" ] && [ "$booted" = "$boot" ]; then return 1; fi
      if "$keeps_result" && [ "$status" = 0 ] && [ ! -e "$step/acknowledged" ] && [ "$age" -le "$reuse_limit" ]; then
        return 1
      fi
      ;;
  esac
}

create_record() {
  rm -rf "$step"
  mkdir "$step"
  # Unlike printf, cat reports a full disk as such.
  printf '%s\n' "$script" | cat >"$step/script"
  printf '%s\n' "$runner" | cat >"$step/runner"
  printf '%s\n' "$step_id" >"$step/step-id"
  echo "$boot" >"$step/boot-id"
  echo "$run_id $run_owner" >"$step/run"
  echo "$up" >"$step/started.new"
  mv "$step/started.new" "$step/started"
}

# Keeps the newest 21 entries, the mutex, and the records of running steps.
prune_records() {
  # shellcheck disable=SC2012 # The names are slugs, and find cannot sort by time.
  ls -1t "$steps" | tail -n +22 | while read -r old; do
    old=$steps/$old
    [ -d "$old" ] || continue
    if [ -e "$old/alive" ] && ! flock -n "$old/alive" true; then continue; fi
    rm -rf "$old"
  done
}

start_runner() {
  if [ -d /run/systemd/system ] && command -v systemd-run >/dev/null; then
    # With SIGPIPE ignored, as in a unit by default, the writer in `… | grep -q` would print an error.
    systemd-run --quiet --collect --no-block --unit="helix-step-$key" -p KillMode=control-group \
      -p IgnoreSIGPIPE=no -p RuntimeMaxSec=$((timeout + 60)) /bin/sh "$step/runner" 9>&-
  else
    setsid /bin/sh "$step/runner" >/dev/null 2>&1 9>&- &
  fi
}

umask 077
mkdir -p "$steps"
exec 9>>"$steps/mutex"
flock -w 20 9
exit_if_another_script_runs
helix_read_step
if needs_start; then
  create_record
  prune_records
  start_runner
  state=begun owner=$run_id who=$run_owner age=0
fi
helix_print_step
