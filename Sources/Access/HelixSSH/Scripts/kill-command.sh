# helix_kill_command PID sends SIGTERM to the process group of a command, and SIGKILL after five
# seconds. It exits the shell, and prints nothing.
#
# sshd gives each command its own process group. Where a server does not, only the process is killed.
helix_kill_command() {
  exec >/dev/null 2>&1 </dev/null
  read -r _ _ _ _ group _ 2>/dev/null <"/proc/$1/stat" || exit 0
  case "$(cat "/proc/$group/comm" 2>/dev/null)" in
    sshd* | dropbear* | init | systemd) target=$1 ;;
    *) target=-$group ;;
  esac
  kill -TERM "$target" 2>/dev/null || exit 0
  for _ in 1 2 3 4 5; do kill -0 "$target" 2>/dev/null || exit 0; sleep 1; done
  kill -KILL "$target" 2>/dev/null
  exit
}
