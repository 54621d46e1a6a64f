# Waits for a background step to finish, for at most `seconds`, and prints its record. Changes nothing.

seconds=${seconds?}

. step-record.sh

helix_read_step
if [ "$state" = starting ]; then
  sleep 1
  helix_read_step
fi
if [ "$state" = running ]; then
  flock -s -w "$seconds" "$step/alive" true || :
  helix_read_step
fi
helix_print_step
