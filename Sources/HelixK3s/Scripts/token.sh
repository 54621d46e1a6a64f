# `helix_token FILE` prints the CA hash and the keyed fingerprint of the password in a token,
# never the token; `helix_read_token FILE` sets `helix_hash` and `helix_rest` to both.
helix_read_token() {
  helix_rest=$(cat "$1") || return
  helix_hash=
  case $helix_rest in
  K10*::*)
    helix_rest=${helix_rest#K10}
    helix_hash=${helix_rest%%::*}
    helix_rest=${helix_rest#*::}
    case $helix_rest in *:*) helix_rest=${helix_rest#*:} ;; esac ;;
  esac
}
helix_token() {
  helix_read_token "$1" || return
  printf 'token-ca %s\n' "$helix_hash"
  printf 'token-password %s\n' "$(printf '%s' "$helix_rest" | helix_fingerprint)"
}
