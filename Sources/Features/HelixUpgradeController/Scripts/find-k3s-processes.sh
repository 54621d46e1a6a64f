# Prints `k3s PID host|other there|missing PROGRAM UNIT` for each process that k3s-upgrade would take for k3s,
# then `searched`.
#
# Like the image's own script, it matches command lines as `ps -ef` shows them.

helix_own=$(readlink /proc/1/ns/pid)
# shellcheck disable=SC2013  # These paths contain no spaces.
for helix_file in $(grep -ls k3s /proc/[0-9]*/cmdline 2>/dev/null); do
  helix_pid=${helix_file#/proc/}
  helix_pid=${helix_pid%/cmdline}
  helix_line=$(tr '\0' ' ' <"$helix_file" 2>/dev/null) || continue
  printf ' %s\n' "$helix_line" | grep -E '( |/)k3s .*(server|agent)' |
    grep -qvE 'init|grep|channelserver|supervise-daemon' || continue
  set -f
  # The path of an interpreter precedes that of its script.
  helix_program=
  for helix_word in $helix_line; do
    helix_program=$helix_word
    case ${helix_word##*/} in k3s) break ;; esac
  done
  set +f
  case $helix_program in /*) [ -e "$helix_program" ] ;; *) false ;; esac &&
    helix_there=there || helix_there=missing
  [ "$(readlink "/proc/$helix_pid/ns/pid")" = "$helix_own" ] && helix_whose=host || helix_whose=other
  helix_unit=$(sed -n 's#^.*/\([^/]*[.]\(service\|scope\)\)\(/.*\)\{0,1\}$#\1#p' \
    "/proc/$helix_pid/cgroup" 2>/dev/null | head -n 1)
  echo "k3s $helix_pid $helix_whose $helix_there $helix_program $helix_unit"
done
echo searched
