# Lets the running ansible-playbook stop a server, and prints its output until it waits at the next gate or exits.

gate=${gate?}

. ansible-events.sh # from the caller

# Ansible may have exited, or skipped the host.
if [ "$(cat "$dir/waiting" 2>/dev/null)" != "$gate" ]; then
  [ ! -e "$dir/waiting" ] || helix_refuse_unplanned_gate
  exit 0
fi
helix_open_events
: >"$dir/$gate"
helix_follow
