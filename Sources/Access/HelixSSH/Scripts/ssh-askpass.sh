#!/bin/sh
# The SSH_ASKPASS program of a master. Writes the prompt, $1, to the named pipe `question` in its own
# directory, and prints the reply from the pipe `answer`: `+` and the secret, or `-` for none.

# A request to touch a key needs no answer, and is reported from ssh's log. ssh kills the program.
[ "$SSH_ASKPASS_PROMPT" = none ] && exec sleep 3600
[ -z "$SSH_ASKPASS_PROMPT" ] || exit 1
directory=${0%/*}
question=$(printf %s "$1" | tr '\n' ' ')
printf '%s\n' "$question" >"$directory/question"
IFS= read -r answer <"$directory/answer"
case $answer in
  +*) printf '%s\n' "${answer#+}" ;;
  *) exit 1 ;;
esac
