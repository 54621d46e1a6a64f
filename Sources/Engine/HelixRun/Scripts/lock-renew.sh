# Renews a server's copy of the lock, and takes it if it is free or has expired, as after a reboot. The server
# then refuses older runs. Prints the lock with the verdict renewed or held.

run_id=${run_id?}
run_number=${run_number?}
# Such as `alice on laptop`.
run_owner=${run_owner?}
# The lines that identify this run in the holder file.
holder=${holder?}

. lock-change.sh # from the caller

verdict=held
if [ "$fence" -gt "$run_number" ]; then
  :
elif [ "$run" = "$run_id" ]; then
  verdict=renewed
  [ "$booted" = "$boot" ] || taken=$up
elif [ "$(cat "$lock/released" 2>/dev/null)" = "$run_id $run_number" ]; then
  :
elif [ "$state" != live ] && [ "$highest" -le "$run_number" ]; then
  verdict=renewed
  taken=$up
fi
if [ "$verdict" = renewed ]; then
  helix_write_holder "$holder" "$taken"
  [ "$highest" -ge "$run_number" ] || helix_write_atomically "$lock/highest" "$run_number"
  [ "$fence" -ge "$run_number" ] || helix_write_atomically "$fence_file" "$run_number $run_owner"
fi
helix_print_lock "$verdict"
