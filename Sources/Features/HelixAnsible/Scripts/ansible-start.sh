# Starts ansible-playbook in the background, and prints its output until it waits at a gate or exits.

# The arguments of ansible-playbook.
set -- "$@"

. ansible-setup.sh # from the caller
. ansible-events.sh # from the caller

rm -rf "$dir"
mkdir -m 700 "$dir"
helix_setup "$dir"
export HELIX_GATES="$dir"
mkfifo "$dir/events"
helix_open_events
# The process holds both ends of the pipe, so that it can write while no step reads.
{
  status=0
  ansible-playbook "$@" || status=$?
  echo "helix-exit $status"
  [ -e "/proc/$HELIX_PID" ] || rm -rf "$dir"
} 4<&- >&3 2>&1 </dev/null &
helix_follow
