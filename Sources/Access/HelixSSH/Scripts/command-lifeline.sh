# Prints a command's input, and kills the command if its run exits first. It runs as the left side of
# a pipe into the command, so $$ is the shell that waits for the command.
#
# A persistent connection outlives its run, and sshd signals no command without a terminal. So the
# run keeps standard input open after the last byte: end of file means that the run has exited.

# The number of bytes of input.
size=${size?}

. kill-command.sh

# The shell replaces the standard input of a background process with /dev/null.
exec 3<&0
(
  exec <&3 3<&- 2>/dev/null
  [ "$size" -eq 0 ] || head -c "$size"
  # Closes the pipe, so that the command sees the end of its input.
  exec >/dev/null
  cat
  # This process is in the group too. sshd also closes standard input after the command has exited;
  # then $$ is gone, and nothing is killed.
  trap '' TERM
  helix_kill_command $$
) &
