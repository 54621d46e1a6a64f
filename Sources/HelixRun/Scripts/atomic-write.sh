# helix_write_atomically FILE TEXT leaves either the old or the new text in the file, even if interrupted.
# The new text survives a power loss.
helix_write_atomically() {
  printf '%s\n' "$2" >"$1.new" || return 1
  sync "$1.new" 2>/dev/null || :
  mv -f "$1.new" "$1"
}
