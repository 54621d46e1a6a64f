# Prints `PORT [PROCESS]` for each of some ports on which something other than k3s listens, and then `asked`.
#
# It reads /proc, because not every host has ss. A listener belongs to k3s if its process is in the cgroup of k3s's unit.

# Words of the form `HEX=DECIMAL`; /proc has a port as four hexadecimal digits.
helix_ports=${helix_ports?}

. k3s-units.sh

helix_listeners=$(awk -v ports="$helix_ports" '
  function listeners(file) {
    while ((getline < file) > 0)
      if ($4 == "0A" && split($2, place, ":") && place[2] in number)
        print $10, number[place[2]]
  }
  BEGIN { n = split(ports, pairs, " ")
    for (i = 1; i <= n; i++) { split(pairs[i], pair, "="); number[pair[1]] = pair[2] }
    listeners("/proc/net/tcp"); listeners("/proc/net/tcp6") }')
[ -n "$helix_listeners" ] || { echo asked; exit 0; }
# shellcheck disable=SC2012  # One ls prints the targets of all links; their names are numbers.
{ printf '%s\n' "$helix_listeners"; ls -l /proc/[0-9]*/fd 2>/dev/null; } | awk '
  NF == 2 && $1 ~ /^[0-9]+$/ { port[$1] = $2; order[++n] = $1; next }
  /^\/proc\/[0-9]+\/fd:$/ { split($0, path, "/"); pid = path[3]; next }
  $NF ~ /^socket:/ { inode = substr($NF, 9, length($NF) - 9)
    if (inode in port && !(inode in owner)) owner[inode] = pid }
  END { for (i = 1; i <= n; i++) print port[order[i]], owner[order[i]] }' |
sort -u | while read -r helix_port helix_pid; do
  if [ -z "$helix_pid" ]; then
    echo "$helix_port"
  elif ! grep -qF -e "$(helix_k3s_units | sed 's|.*|/&.service|')" "/proc/$helix_pid/cgroup"; then
    printf '%s %s\n' "$helix_port" "$(cat "/proc/$helix_pid/comm")"
  fi
done 2>/dev/null
echo asked
