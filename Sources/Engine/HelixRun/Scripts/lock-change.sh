# The start of every script that changes the lock: takes the mutex and reads the lock.
#
# The kernel releases the mutex, a flock(2), if the connection is lost. Files are renamed into
# place, so a holder is never partially written.

. lock-state.sh # from the caller
. atomic-write.sh

# helix_write_holder FIELDS TAKEN writes the holder, taken at the uptime TAKEN and renewed now.
helix_write_holder() {
  printf '%s\nboot %s\ntaken %s\nrenewed %s\n' "$1" "$boot" "$2" "$up" | cat >"$lock/holder.new"
  mv -f "$lock/holder.new" "$lock/holder"
}

umask 077
mkdir -p "$lock"
exec 9>>"$dir/mutex"
flock -w 5 9
helix_read_lock
