# Prints the evidence for `JoinDiagnosis` while a start of k3s is awaited.
#
# The log of the current invocation has no cause if k3s keeps exiting and has just started again. The last exit is
# therefore printed twice: first with a marker, which any known error overrides, and last for the error message.

# The marker of a k3s that keeps exiting.
helix_exiting=${helix_exiting?}

. k3s-journal.sh

helix_last=
for helix_unit in $(helix_k3s_units); do
  # The step that starts k3s resets this counter.
  helix_exits=$(systemctl show -p NRestarts "$helix_unit.service" | cut -d= -f2)
  [ "${helix_exits:-0}" -ge 2 ] || continue
  ! systemctl is-active --quiet "$helix_unit.service" || continue
  helix_last=$(journalctl -b -u "$helix_unit.service" -o cat -n 5000 --no-pager 2>/dev/null | awk '
    /^Starting / { fatal = "" }
    /level=fatal|^FATA|Shutdown request received|^panic: |^Error: |^F[0-9][0-9][0-9][0-9] / { fatal = $0 }
    /: Main process exited/ { last = fatal == "" ? $0 : fatal }
    END { print last }')
  printf '%s: %s\n' "$helix_exiting" "$helix_last"
done
helix_k3s_journal
[ -z "$helix_last" ] || printf '%s\n' "$helix_last"
