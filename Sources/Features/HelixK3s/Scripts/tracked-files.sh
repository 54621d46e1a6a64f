# Shell functions that detect changes to the files of `k3s.files`, and to those that settings name.
#
# The record has one line for each path: the path, the invocation ID of a process, and the checksum of the file that
# this process has read. Only root can read it, and no checksum leaves the host, because a file may contain secrets.

. service-files.sh

helix_tracked_record=/var/lib/helix-infra/k3s-tracked-files

helix_tracked_sum() { if [ -f "$1" ]; then sha256sum <"$1"; else echo absent; fi; }

# `helix_record_tracked_files UNIT PATH…` records the files as those of the running process, and keeps the other lines.
helix_record_tracked_files() (
  invocation=$(helix_invocation "$1")
  [ -n "$invocation" ] || exit 0
  shift
  umask 077
  mkdir -p "${helix_tracked_record%/*}"
  {
    [ ! -f "$helix_tracked_record" ] || awk -v paths=" $* " '!index(paths, " " $1 " ")' "$helix_tracked_record"
    for file; do echo "$file $invocation $(helix_tracked_sum "$file")"; done
  } >"$helix_tracked_record.new" && mv -f "$helix_tracked_record.new" "$helix_tracked_record"
)

# `helix_tracked_files UNIT PATH…` prints `newer PATH` for each file that was added or changed since the process started,
# and `unrecorded PATH` for each other file whose line is missing or outdated.
helix_tracked_files() (
  unit=$1 invocation=$(helix_invocation "$1")
  [ -n "$invocation" ] || exit 0
  shift
  for file; do
    reader='' sum=''
    [ ! -f "$helix_tracked_record" ] || while read -r path id rest; do
      [ "$path" != "$file" ] || reader=$id sum=$rest
    done <"$helix_tracked_record"
    # A deleted file is no change, because k3s would not start without it. If something else has restarted k3s, it has
    # read the file as it was at that time.
    if [ -n "$sum" ] && [ -f "$file" ] && [ "$sum" != "$(helix_tracked_sum "$file")" ] && {
      [ "$reader" = "$invocation" ] ||
        [ "$(stat -L -c %Z "$file")" -gt "$(date -u +%s -d "$(helix_start_time "$unit")")" ]
    }; then echo "newer $file"
    elif [ "$reader" != "$invocation" ]; then echo "unrecorded $file"; fi
  done
)
