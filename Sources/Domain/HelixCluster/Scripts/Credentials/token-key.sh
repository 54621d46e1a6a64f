. token.sh

# `helix_snapshot_key` reads a token and prints the storage key of the bootstrap data that it encrypts, in etcd and
# in snapshots (k3s pkg/cluster/storage.go, `storageKey`).
helix_snapshot_key() {
  IFS= read -r helix_rest || [ -n "$helix_rest" ] || return
  helix_parse_token "$helix_rest"
  printf '%s' "$helix_rest" | sha256sum | cut -c1-12
}
