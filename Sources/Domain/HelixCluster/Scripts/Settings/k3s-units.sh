# Shell functions that find and read the systemd units of k3s.
#
# The name of a unit does not determine its role: xanmanning.k3s runs agents in k3s.service, and
# timothystewart6/k3s-ansible runs them in k3s-node.service.
#
# The variables `helix_cached_…` are set only while facts are read; see unit-cache.sh.

helix_unit_program=$(cat unit-command.awk)
# The inputs `keys` and `opaque` of that program.
helix_key_names=${helix_key_names?}
helix_opaque_keys=${helix_opaque_keys?}

. unit-properties.sh

# `helix_unit_records NAME` prints the environment and the command line of NAME.service, as host-settings.sh describes.
# `helix_read_unit NAME` leaves them in `helix_filtered`.
helix_unit_records() { helix_read_unit "$1" && helix_print "$helix_filtered"; }
helix_read_unit() {
  [ "$1" != "${helix_cached_unit-/}" ] || { helix_filtered=${helix_cached_records-}; return 0; }
  helix_show "$1.service" '-p ExecStart -p Environment -p EnvironmentFiles'
  helix_find_environment
  helix_filtered=
  case $helix_properties in *ExecStart=* | *EnvironmentFile* | *Environment=[![:space:]]*)
    helix_with_globs helix_awk "$helix_properties" -v keys="$helix_key_names" -v opaque="$helix_opaque_keys" \
      "$helix_unit_program" - in_file=1 ;;
  esac
}

# `helix_k3s_units` prints the names, without `.service`, of the units that may run k3s. They need not exist.
# `helix_find_units` leaves them in `helix_unit_names`.
helix_k3s_units() { helix_find_units; helix_print "$helix_unit_names"; }
helix_find_units() {
  helix_unit_names=${helix_cached_units-k3s${helix_nl}k3s-agent}
  set --
  # shellcheck disable=SC2013  # The names of units contain no blanks.
  [ -n "${helix_cached_units-}" ] || for helix_match in $(grep -lsE '^ExecStart=[^ ]*/k3s +(server|agent|-|[$]|[\])' \
    /etc/systemd/system/*.service /usr/lib/systemd/system/k3s*.service); do
    case ${helix_match##*/} in k3s.service | k3s-agent.service) ;; *) set -- "$@" "$helix_match" ;; esac
  done
  [ $# = 0 ] || helix_unit_names=$helix_unit_names$helix_nl$(printf '%s\n' "$@" |
    sed -n 's|.*/\([A-Za-z0-9_][A-Za-z0-9_.-]*\)\.service$|\1|p' | sort -u)
}

# `helix_show_units OPTION…` is `helix_show` for all of those units, with an empty line between them.
helix_show_units() {
  helix_find_units
  for helix_match in $helix_unit_names; do set -- "$@" "$helix_match.service"; done
  helix_properties=${helix_cached_properties-$(systemctl show "$@" 2>/dev/null)} || :
}

# `helix_find_services` sets `helix_services` to `RANK ROLE NAME` for each unit whose command line has a role, in
# ascending order of rank: 0 if it runs, 1 if it is enabled, 2 if it has the name that the official installer uses, and
# otherwise 3.
helix_find_services() {
  helix_services=${helix_cached_services-}
  [ -z "${helix_cached_services+set}" ] || return 0
  helix_show_units -p Id -p ExecStart -p ActiveState -p UnitFileState
  # shellcheck disable=SC2016  # It is an awk program.
  helix_awk "$helix_properties" 'BEGIN { RS = ""; FS = "\n" }
    { name = role = ""; rank = 3
      for (i = 1; i <= NF; i++) {
        if ($i ~ /^Id=.*\.service$/) name = substr($i, 4, length($i) - 11)
        if ($i ~ /^ActiveState=(active|activating|reloading)$/) rank = 0
        if ($i ~ /^UnitFileState=enabled/ && rank) rank = 1
        if ($i ~ /^ExecStart=.*[$]/) role = "variable"
        if ($i ~ /^ExecStart=/ && match($i, / (server|agent) /)) role = substr($i, RSTART + 1, RLENGTH - 2) }
      if (name != "" && role != "") print rank, role, name }'
  helix_services=$helix_filtered
  # A single unit with a known role needs no order.
  case $helix_services in *"$helix_nl"* | *variable*)
    helix_services=$(helix_print "$helix_services" | while read -r helix_rank helix_runs helix_in; do
      [ "$helix_runs" != variable ] ||
        helix_runs=$(helix_unit_records "$helix_in" </dev/null | awk '$1 == "role" { print $2 }')
      case $helix_rank:$helix_runs:$helix_in in 3:server:k3s | 3:agent:k3s-agent) helix_rank=2 ;; esac
      [ -z "$helix_runs" ] || echo "$helix_rank $helix_runs $helix_in"
    done | sort -u) ;;
  esac
}

# `helix_k3s_service ROLE` prints the name of the unit for `server` or `agent`. Without such a unit it prints the
# default name, or nothing if the other role has that name. `helix_find_service ROLE` leaves it in `helix_service`.
helix_k3s_service() { helix_find_service "$1"; printf '%s\n' "$helix_service"; }
helix_find_service() {
  helix_find_services
  if [ "$1" = server ]; then helix_service=k3s; else helix_service=k3s-agent; fi
  case $helix_services$helix_nl in
  *" $1 "*) helix_service=${helix_services#*" $1 "}; helix_service=${helix_service%%"$helix_nl"*} ;;
  *" $helix_service$helix_nl"*) helix_service= ;;
  esac
}
