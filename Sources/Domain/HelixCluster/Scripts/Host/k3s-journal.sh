# Shell functions that print the evidence for `JoinDiagnosis`.

# The start of the line that reports a crash loop.
helix_loop_marker=${helix_loop_marker?}
# The start of a line that the runner shows at once, with the cause and the fix of its known error.
helix_note_prefix=${helix_note_prefix?}

. crash-cause.sh

# `helix_k3s_journal` prints the last log lines of the current invocation of k3s, newest last.
#
# Errors of earlier invocations may be fixed by now, and while the service stops, the current invocation is still the
# old one. Errors from before the kubelet ran or the API responded are also obsolete. A line with "Sending HTTP" is a
# response of this server to another node: a rejected agent retries every few seconds. The arguments of components are
# omitted, because they may have a secret that the inventory no longer declares. So is the debug log, which has those
# of k3s.
helix_k3s_journal() {
  for helix_unit in $(helix_k3s_units); do
    [ "$(systemctl show -p LoadState "$helix_unit.service" | cut -d= -f2)" = loaded ] || continue
    [ "$(systemctl show -p ActiveState "$helix_unit.service" | cut -d= -f2)" != deactivating ] || continue
    helix_run=$(systemctl show -p InvocationID "$helix_unit.service" | cut -d= -f2)
    if [ -n "$helix_run" ]; then
      journalctl -o cat -n 400 --no-pager _SYSTEMD_INVOCATION_ID="$helix_run" + INVOCATION_ID="$helix_run"
    else
      journalctl -u "$helix_unit" -o cat -n 400 --no-pager
    fi 2>/dev/null | awk '
      / msg="Sending HTTP| level=debug / { next }
      / msg="(Running kubelet |k3s (agent )?is up and running)/ { lines = "" }
      / msg="Running [a-z-]* --/ { sub(/ --.*/, "\"") }
      { lines = lines $0 "\n" }
      END { printf "%s", lines }' | tail -n 80
  done
}

# `helix_k3s_evidence` prints those lines, and then the fatal line of a crash loop, which takes precedence over them.
helix_k3s_evidence() (
  helix_k3s_journal
  for unit in $(helix_k3s_units); do
    if line=$(helix_crash_loop "$unit"); then printf '%s: %s\n' "$helix_loop_marker" "$line"; fi
  done
)

# Call this before each series of calls to `helix_keep_waiting`.
helix_reset_diagnosis() { helix_cause='' helix_sightings=0 helix_reported=''; }

# `helix_keep_waiting KNOWN FATAL SECONDS` prints each lasting cause once, and fails if waiting longer cannot help.
#
# KNOWN has the patterns of the known errors in order of precedence, one on each line, and FATAL those from which k3s
# does not recover. SECONDS have passed since the restart. Call it about every two seconds.
helix_keep_waiting() {
  helix_line=$(helix_k3s_evidence | grep -F -e "$1" | tail -n 1)
  helix_pattern=$(printf '%s\n' "$1" | while IFS= read -r helix_known; do
    case $helix_line in *"$helix_known"*) printf '%s' "$helix_known"; break ;; esac
  done)
  [ "$helix_pattern" = "$helix_cause" ] || helix_sightings=0
  helix_cause=$helix_pattern helix_sightings=$((helix_sightings + 1))
  [ -n "$helix_cause" ] || return 0
  case $helix_line in "$helix_loop_marker: "*) helix_loops=true ;; *) helix_loops=false ;; esac

  # Many known errors also occur for a moment during a normal start.
  if $helix_loops || { [ "$helix_sightings" -ge 5 ] && [ "$3" -ge 20 ]; }; then
    case $helix_reported in *"|$helix_loops $helix_cause|"*) ;; *)
      helix_reported="$helix_reported|$helix_loops $helix_cause|"
      printf '%slog: %s\n' "$helix_note_prefix" "$helix_line" ;;
    esac
  fi

  printf '%s\n' "$helix_cause" | grep -qxF -e "$2" || return 0
  # A healthy k3s may exit for a transient reason, and again while it recovers. Exits are counted instead of seconds,
  # because the start that follows them may be slow.
  case $helix_cause in
  "$helix_loop_marker") helix_allowed=3 ;;
  *' exited:') helix_allowed=2 ;;
  *) [ "$helix_sightings" -lt 2 ]; return ;;
  esac
  ! $helix_loops || [ "$(helix_k3s_restarts)" -le "$helix_allowed" ]
}

# Prints how often systemd has restarted k3s since the last explicit start.
helix_k3s_restarts() (
  for unit in $(helix_k3s_units); do systemctl show -p NRestarts "$unit.service"; done |
    awk -F = '$2 > most { most = $2 } END { print most + 0 }'
)
