# `helix_raw FORM [TEXT]` prints stdin, which may contain credentials, as the rest of a line that `RawText` parses.
#
# TEXT is for scripts that search the line, and is discarded on the workstation.
helix_raw() {
  helix_digits=$(od -An -v -tx1) || return
  printf '\036helix-raw %s %s ' "$1" "${2-}"
  # shellcheck disable=SC2086  # Splitting removes the blanks between the digits.
  printf %s $helix_digits
  echo ';'
}
