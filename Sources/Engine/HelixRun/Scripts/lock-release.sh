# Releases a server's copy of the lock if this run holds it. Prints the lock with the verdict removed.

run_id=${run_id?}
# Remains as the fence; 0 if the run never held the whole lock, and so changed nothing.
run_number=${run_number?}
# Such as `alice on laptop`.
run_owner=${run_owner?}

. lock-change.sh # from the caller

if [ "$run" = "$run_id" ]; then
  [ "$fence" -ge "$run_number" ] || helix_write_atomically "$fence_file" "$run_number $run_owner"
  rm -f "$lock/holder"
  # A renewal that is still in transit must not take the lock again. A full disk must not fail the release.
  echo "$run_id $run_number" >"$lock/released" || :
fi
helix_print_lock removed
