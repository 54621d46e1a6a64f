# Keeps a change by removing its rollback timer. Fails if the timer has already rolled the change back.

# Whether a host without systemd got the change without a timer.
is_optional=${is_optional?}
# The exit status that reports a rollback.
rolled_back=${rolled_back?}

. guard-timer.sh # from the caller

if "$is_optional" && [ ! -d /run/systemd/system ]; then exit 0; fi
systemctl stop "$timer_unit.timer" 2>/dev/null || :
# A rollback that has begun must finish.
while systemctl show -p ActiveState "$timer_unit.service" | grep -q activating; do sleep 1; done
if [ -e "$timer_directory/taken-back" ]; then
  rm -rf "$timer_directory"
  exit "$rolled_back"
fi
helix_remove_timer
rm -rf "$timer_directory"
