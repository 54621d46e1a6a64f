# Shell functions that detect changes to the environment files and drop-ins of a k3s unit.
#
# The record has the invocation ID of the process in its first line, followed by the checksums of the files that the
# process runs with. Only root can read it, and no function prints a checksum, because the files contain secrets.

. unit-properties.sh
. unit-process.sh

helix_files_record=/var/lib/helix-infra/k3s-service-files

# `helix_read_service_files UNIT` sets `helix_globs` to the paths of the files as patterns, and `helix_sums` to
# `CHECKSUM  PATH` for each file. An empty file is the same as none.
#
# The drop-in directory is read directly, because systemd lists a new drop-in only after a reload.
helix_read_service_files() {
  helix_show "$1" '-p EnvironmentFiles'
  helix_find_environment
  helix_globs="$helix_globs""/etc/systemd/system/$1.d/*.conf"
  helix_with_globs helix_service_sums
}

# The drop-in of the active-site check needs no restart.
helix_service_sums() {
  for helix_match; do
    shift
    [ "${helix_match##*/}" = helix-place.conf ] || set -- "$@" "$helix_match"
  done
  helix_sums=${1:+$(sha256sum "$@")} || :
}

helix_invocation() { helix_property "$1" InvocationID; echo "$helix_selected"; }

# `helix_service_files UNIT` prints `watches PATTERN` for each pattern, and `newer PATH` for each file that was added,
# changed or removed since the process started. If there is none, it prints `unrecorded UNIT` for a missing or
# outdated record.
helix_service_files() {
  helix_read_service_files "$1"
  helix_print "$helix_globs" 'watches '
  [ -s "$helix_files_record" ] || { echo "unrecorded $1"; return; }
  helix_recorded='' helix_changed=''
  {
    read -r helix_reader
    while IFS= read -r helix_match; do helix_recorded=$helix_recorded$helix_match$helix_nl; done
  } <"$helix_files_record"
  helix_each "$helix_recorded" helix_compare_sum "$helix_sums"
  helix_each "$helix_sums" helix_compare_sum "$helix_recorded"
  helix_property "$1" InvocationID
  if [ "$helix_reader" != "$helix_selected" ]; then
    # Something else has restarted k3s, which then read the files as they were at that time.
    [ -z "$helix_changed" ] ||
      helix_changed=$(helix_each "$helix_changed" helix_if_newer "$(date -u +%s -d "$(helix_start_time "$1")")")
    [ -n "$helix_changed" ] || echo "unrecorded $1"
  fi
  [ -z "$helix_changed" ] || helix_print "$helix_changed" 'newer ' | sort -u
}
helix_compare_sum() { case $2$helix_nl in *"$1$helix_nl"*) ;; *) helix_changed=$helix_changed${1#*  }$helix_nl ;; esac; }
helix_if_newer() {
  # A removal changes the directory.
  helix_match=$1
  until [ -e "$helix_match" ]; do helix_match=$(dirname "$helix_match"); done
  [ "$(stat -L -c %Z "$helix_match")" -le "${2:-0}" ] || printf '%s\n' "$1"
}
