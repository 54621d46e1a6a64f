# Shell functions that read k3s tokens.
#
# `helix_parse_token TOKEN` splits `K10CA-HASH::USER:PASSWORD` into `helix_hash`, `helix_user` and `helix_rest`, the
# password. A short token is only a password.
# shellcheck disable=SC2034  # Callers read the parts.
helix_parse_token() {
  helix_hash='' helix_user='' helix_rest=$1
  case $helix_rest in
  K10*::*)
    helix_rest=${helix_rest#K10}
    helix_hash=${helix_rest%%::*}
    helix_rest=${helix_rest#*::}
    case $helix_rest in *:*) helix_user=${helix_rest%%:*} helix_rest=${helix_rest#*:} ;; esac ;;
  esac
}

# `helix_read_token FILE` does the same for the token in a file.
helix_read_token() {
  helix_rest=$(cat "$1") || return
  helix_parse_token "$helix_rest"
}
