. token.sh

# `helix_token FILE` prints the CA hash and the keyed fingerprint of the password, never the token. Only facts have the key.
helix_token() { helix_read_token "$1" && helix_print_token; }
helix_print_token() {
  helix_fingerprint_of "$helix_rest" || helix_fingerprinted=
  printf 'token-ca %s\ntoken-password %s\n' "$helix_hash" "$helix_fingerprinted"
}
