# `helix_newest_snapshot PREFIX` prints the path of the newest file that starts with a prefix, if there is one.
helix_newest_snapshot() {
  # shellcheck disable=SC2012  # POSIX find cannot sort by time.
  ls -t "$1"* 2>/dev/null | head -n 1
}
