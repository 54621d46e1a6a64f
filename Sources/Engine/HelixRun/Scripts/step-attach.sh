# Waits for a background step to finish, for at most `seconds`, and prints its record. Changes nothing.

seconds=${seconds?}

. step-record.sh # from the caller

helix_read_step
polls=0
while [ "$state" = starting ] && [ "$polls" -lt 20 ]; do
  # POSIX does not require sleep to accept fractions.
  sleep 0.05 2>/dev/null || sleep 1
  polls=$((polls + 1))
  helix_read_step
done
if [ "$state" = running ]; then
  flock -s -w "$seconds" "$step/alive" true || :
  helix_read_step
fi
helix_print_step
