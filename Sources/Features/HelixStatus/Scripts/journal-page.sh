# Prints a page of the journal of k3s, oldest entry first, for `JournalPage`. It writes no file and needs no API.
#
# Each line is an entry in JSON, `now SECONDS`, `more` if the page is full, or `absent` if the host has neither entries
# nor a unit. Exits with 64 if journalctl does not accept `since`.

# The cursor of the first entry, or empty.
cursor=${cursor?}
# A value for `journalctl --since`, or empty.
since=${since?}
# The number of entries from the end, or empty for all.
lines=${lines?}
# If not 0, the page also reaches back to the last failure of the unit among this many entries.
search=${search?}

. k3s-units.sh

# A time without a zone is then the same instant on every host.
export TZ=UTC LC_ALL=C
command -v journalctl >/dev/null || {
  echo 'journalctl is not installed' >&2
  exit 127
}
# journalctl parses its options in order, so --version tests those before it.
[ -z "$since" ] || journalctl --since="$since" --version >/dev/null 2>&1 || exit 64
# Without --all, a message of more than 4096 bytes is null. --unit includes the messages of systemd about the unit.
set -- --quiet --no-pager --all --output=json
fields=--output-fields=MESSAGE,SYSLOG_IDENTIFIER,_PID
! journalctl "$fields" --version >/dev/null 2>&1 || set -- "$@" "$fields"
units=$(helix_k3s_units | sed 's/$/.service/')
for unit in $units; do set -- "$@" --unit="$unit"; done
echo "now $(date +%s)"

# Searches backwards for the first entry. The 30 entries before a failure include its cause.
if [ "${lines:-0}" -gt 0 ]; then
  cursor=$(journalctl "$@" --reverse --lines=$((search > lines ? search : lines)) ${since:+"--since=$since"} 2>/dev/null |
    awk -v wanted="$lines" -v search="$search" '
      search > 0 && /\.service: Failed with result / { search = 0; if (wanted < NR + 30) wanted = NR + 30 }
      NR <= wanted { first = $0 }
      END { print first }' | sed -n 's/.*"__CURSOR" *: *"\([^"]*\)".*/\1/p')
fi
if [ -n "$cursor" ]; then
  set -- "$@" --cursor="$cursor"
else
  set -- "$@" ${since:+"--since=$since"} ${lines:+"--lines=$lines"}
fi

# A connection keeps 4 MiB of output.
{ journalctl "$@" || echo "failed $?"; } | awk '
  /^failed / { exit $2 }
  size > 2097152 { print "more"; exit }
  { print; size += length($0) }
  END { if (NR == 0) exit 200 }'
status=$?
[ "$status" -eq 200 ] || exit "$status"
# shellcheck disable=SC2086  # The names contain no blanks.
systemctl show -p LoadState $units 2>/dev/null |
  awk '/^LoadState=/ && !/=not-found$/ { found = 1 } END { if (NR > 0 && !found) print "absent" }'
