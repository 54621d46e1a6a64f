# Shell functions that detect changes to the environment files and drop-ins of a k3s unit.
#
# The record has the invocation ID of the process in its first line, followed by the checksums of the files that the
# process runs with. Only root can read it, and no function prints a checksum, because the files contain secrets.

helix_files_record=/var/lib/helix-infra/k3s-service-files

# `helix_service_patterns UNIT` prints the paths of the files as patterns.
#
# The drop-in directory is read directly, because systemd lists a new drop-in only after a reload.
helix_service_patterns() {
  systemctl show -p EnvironmentFiles "$1" 2>/dev/null | sed -n 's/^EnvironmentFiles*=\(.*\) (ignore_errors=.*/\1/p'
  echo "/etc/systemd/system/$1.d/*.conf"
}

# `helix_service_sums PATTERNS` prints `CHECKSUM  PATH` for each file.
#
# An empty file is the same as none. The drop-in of the active-site check needs no restart.
helix_service_sums() (
  IFS='
'
  # shellcheck disable=SC2086  # The patterns are expanded.
  set -- $1
  for file; do
    shift
    [ ! -f "$file" ] || [ ! -s "$file" ] || [ "${file##*/}" = helix-place.conf ] || set -- "$@" "$file"
  done
  [ $# -eq 0 ] || sha256sum "$@" | sort -u
)

helix_invocation() { systemctl show -p InvocationID "$1" 2>/dev/null | sed -n 's/^InvocationID=//p'; }

# `helix_start_time UNIT` prints when the current process started, as `2026-01-05 12:00:00` in UTC; nothing if it never
# has. BusyBox's date rejects a time zone.
helix_start_time() { TZ=UTC systemctl show -p ExecMainStartTimestamp "$1" | cut -s -d ' ' -f 2,3; }

# `helix_record_service_files UNIT` records the current files as those of the running process.
helix_record_service_files() (
  invocation=$(helix_invocation "$1")
  [ -n "$invocation" ] || exit 0
  umask 077
  mkdir -p "${helix_files_record%/*}"
  { echo "$invocation"; helix_service_sums "$(helix_service_patterns "$1")"; } >"$helix_files_record.new" &&
    mv -f "$helix_files_record.new" "$helix_files_record"
)

# `helix_service_files UNIT` prints `watches PATTERN` for each pattern, and `newer PATH` for each file that was added,
# changed or removed since the process started. If there is none, it prints `unrecorded UNIT` for a missing or
# outdated record.
helix_service_files() (
  patterns=$(helix_service_patterns "$1")
  printf '%s\n' "$patterns" | sed 's/^/watches /'
  [ -s "$helix_files_record" ] || { echo "unrecorded $1"; exit; }
  changed=$({ sed 1d "$helix_files_record"; helix_service_sums "$patterns"; } |
    awk '{ count[$0]++ } END { for (line in count) if (count[line] == 1) print substr(line, 67) }' | sort -u)
  if [ "$(head -n 1 "$helix_files_record")" != "$(helix_invocation "$1")" ]; then
    # Something else has restarted k3s, which then read the files as they were at that time.
    started=$(date -u +%s -d "$(helix_start_time "$1")")
    changed=$(printf '%s\n' "$changed" | while IFS= read -r file; do
      [ -n "$file" ] || continue
      # A removal changes the directory.
      entry=$file
      until [ -e "$entry" ]; do entry=$(dirname "$entry"); done
      [ "$(stat -L -c %Z "$entry")" -le "${started:-0}" ] || printf '%s\n' "$file"
    done)
    [ -n "$changed" ] || echo "unrecorded $1"
  fi
  [ -z "$changed" ] || printf '%s\n' "$changed" | sed 's/^/newer /'
)
