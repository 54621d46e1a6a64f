# Shell functions that find and read the systemd units of k3s.
#
# The name of a unit does not determine its role: xanmanning.k3s runs agents in k3s.service, and
# timothystewart6/k3s-ansible runs them in k3s-node.service.
#
# The variables `helix_cached_…` are set only while facts are read; see unit-cache.sh.

# The text of unit-command.awk, and its inputs.
helix_unit_program=${helix_unit_program?}
helix_key_names=${helix_key_names?}
helix_opaque_keys=${helix_opaque_keys?}

# `helix_unit_records NAME` prints the environment and the command line of NAME.service, as host-settings.sh describes.
# `systemctl show` has resolved the paths of the environment files, which may be patterns.
helix_unit_records() (
  shown=$(systemctl show -p ExecStart -p Environment -p EnvironmentFiles "$1.service" 2>/dev/null) || :
  set -- - in_file=1
  IFS='
'
  for file in $(printf '%s\n' "$shown" | sed -n 's/^EnvironmentFiles*=\(.*\) (ignore_errors=.*/\1/p'); do
    [ ! -f "$file" ] || set -- "$@" "$file"
  done
  printf '%s\n' "$shown" | LC_ALL=C awk -v keys="$helix_key_names" -v opaque="$helix_opaque_keys" "$helix_unit_program" "$@"
)

# `helix_k3s_units` prints the names, without `.service`, of the units that may run k3s. They need not exist.
helix_k3s_units() {
  [ -z "${helix_cached_units+set}" ] || { printf '%s\n' "$helix_cached_units"; return; }
  printf '%s\n' k3s k3s-agent
  grep -lsE '^ExecStart=[^ ]*/k3s +(server|agent|-|[$]|[\])' /etc/systemd/system/*.service \
    /usr/lib/systemd/system/k3s*.service |
    sed -n 's|.*/\([A-Za-z0-9_][A-Za-z0-9_.-]*\)\.service$|\1|p' | sort -u | sed '/^k3s$/d; /^k3s-agent$/d'
}

# `helix_k3s_services` prints `RANK ROLE NAME` for each unit whose command line has a role, in ascending order of rank:
# 0 if it runs, 1 if it is enabled, 2 if it has the name that the official installer uses, and otherwise 3.
helix_k3s_services() {
  [ -z "${helix_cached_services+set}" ] || { printf '%s\n' "$helix_cached_services"; return; }
  # shellcheck disable=SC2046  # The names contain no blanks.
  systemctl show -p Id -p ExecStart -p ActiveState -p UnitFileState $(helix_k3s_units | sed 's/$/.service/') \
    2>/dev/null | awk 'BEGIN { RS = ""; FS = "\n" }
    { name = role = ""; rank = 3
      for (i = 1; i <= NF; i++) {
        if ($i ~ /^Id=.*\.service$/) name = substr($i, 4, length($i) - 11)
        if ($i ~ /^ActiveState=(active|activating|reloading)$/) rank = 0
        if ($i ~ /^UnitFileState=enabled/ && rank) rank = 1
        if ($i ~ /^ExecStart=.*[$]/) role = "variable"
        if ($i ~ /^ExecStart=/ && match($i, / (server|agent) /)) role = substr($i, RSTART + 1, RLENGTH - 2) }
      if (name != "" && role != "") print rank, role, name }' |
    while read -r helix_rank helix_runs helix_in; do
      [ "$helix_runs" != variable ] || helix_runs=$(helix_unit_records "$helix_in" </dev/null |
        awk '$1 == "role" { print $2 }')
      case $helix_rank:$helix_runs:$helix_in in 3:server:k3s | 3:agent:k3s-agent) helix_rank=2 ;; esac
      [ -z "$helix_runs" ] || echo "$helix_rank $helix_runs $helix_in"
    done | sort -u
}

# `helix_k3s_service ROLE` prints the name of the unit for `server` or `agent`. Without such a unit it prints the
# default name, or nothing if the other role has that name.
helix_k3s_service() {
  helix_k3s_services | awk -v role="$1" '
    BEGIN { usual = role == "server" ? "k3s" : "k3s-agent" }
    $2 == role && found == "" { found = $3 }
    $2 != role && $3 == usual { usual = "" }
    END { print (found == "" ? usual : found) }'
}
