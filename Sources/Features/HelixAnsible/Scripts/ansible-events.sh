# Follows one ansible-playbook process across several steps. It waits at a gate before it may stop a server.

# Whether the plan has no further gate, so that this step must see Ansible exit.
helix_is_last=${helix_is_last?}

# The directory of the run. HELIX_PID is the process ID of helix-infra.
dir=${TMPDIR:-/tmp}/helix-infra-ansible-$HELIX_PID

# `helix_refuse_unplanned_gate` fails the step if the plan has no further gate.
helix_refuse_unplanned_gate() {
  if "$helix_is_last"; then
    echo 'Ansible is about to run on a server that is not in the plan; run plan again' >&2
    exit 1
  fi
}

# `helix_open_events` must run before Ansible starts or continues, because a pipe that nothing holds open loses its data.
# Without a writer, the open for reading would block (fifo(7)).
# shellcheck disable=SC2094
helix_open_events() { exec 3<>"$dir/events" 4<"$dir/events"; }

# `helix_follow` prints Ansible's output. It exits with 0 at a gate, or with the exit status of Ansible.
helix_follow() {
  exec 3>&-
  while IFS= read -r line <&4; do
    case $line in
      "helix-gate "*)
        helix_refuse_unplanned_gate
        printf %s "${line#* }" >"$dir/waiting" && exit 0
        ;;
      "helix-failed "*)
        # shellcheck disable=SC2020  # Each of the two separators becomes a newline.
        printf '%s\n' "${line#* }" | tr -s '\036\037' '\n\n' >&2
        ;;
      "helix-exit "*) rm -rf "$dir" && exit "${line#* }" ;;
      *) printf '%s\n' "$line" ;;
    esac
  done
  echo 'ansible-playbook has exited unexpectedly' >&2
  exit 1
}
