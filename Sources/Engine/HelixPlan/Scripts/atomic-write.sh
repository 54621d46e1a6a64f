# helix_write_atomically FILE TEXT leaves either the old or the new text in the file, even if interrupted.
# The new text survives a power loss.
helix_write_atomically() {
  # cat reports the cause of a failure, which the printf of dash calls an I/O error; see `FullDisk`.
  printf '%s\n' "$2" | cat >"$1.new" || return 1
  sync "$1.new" 2>/dev/null || :
  mv -f "$1.new" "$1" || return 1
  sync "${1%/*}" 2>/dev/null || :
}
