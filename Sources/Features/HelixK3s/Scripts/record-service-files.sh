# Writes the record that service-files.sh reads. It is a separate library, because every plan sends that one.

. service-files.sh

# `helix_record_service_files UNIT` records the current files as those of the running process.
helix_record_service_files() (
  invocation=$(helix_invocation "$1")
  [ -n "$invocation" ] || exit 0
  umask 077
  mkdir -p "${helix_files_record%/*}"
  helix_read_service_files "$1"
  { echo "$invocation"; helix_print "$helix_sums" | sort -u; } >"$helix_files_record.new" &&
    mv -f "$helix_files_record.new" "$helix_files_record"
)
