# Runs the sudo command in "$@", and kills sudo at the first password prompt that will get no answer.
#
# Closing sudo's input instead would fail the PAM conversation, which pam_faillock counts like a wrong
# password. So would SIGTERM, which sudo catches. The variables have a prefix, because the command
# inherits the environment.

# The text of sudo's prompt, which is followed by a newline.
helix_prompt=${helix_prompt?}
# The number of prompts that the caller answers.
helix_answers=${helix_answers?}
# The text that the command prints first on standard error.
helix_marker=${helix_marker?}

# Copies sudo's standard error. The last prompt is copied after the kill, so the caller may close
# sudo's input when it sees that prompt.
helix_watch() {
  read -r helix_pid
  while IFS= read -r helix_line || [ -n "$helix_line" ]; do
    case $helix_line in
      *"$helix_marker"*) printf '%s\n' "$helix_line" && exec cat ;;
      *"$helix_prompt"*) [ $((helix_answers -= 1)) -ge 0 ] || kill -KILL "$helix_pid" 2>/dev/null ;;
    esac
    printf '%s\n' "$helix_line"
  done
}

exec 3>&1
exit "$({
  {
    (exec sh -c 'echo "$$" >&2; exec "$@"' sh "$@" 2>&1 >&3 3>&- 4>&-)
    echo "$?" >&4
  } 2>/dev/null | helix_watch >&2
} 4>&1)"
