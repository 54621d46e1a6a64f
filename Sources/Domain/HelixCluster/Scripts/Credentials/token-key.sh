. etcd-api.sh
. token.sh

# `helix_snapshot_key` reads a token and prints the storage key of the bootstrap data that it encrypts, in etcd and
# in snapshots (k3s pkg/cluster/storage.go, `storageKey`).
helix_snapshot_key() {
  IFS= read -r helix_rest || [ -n "$helix_rest" ] || return
  helix_parse_token "$helix_rest"
  printf '%s' "$helix_rest" | sha256sum | cut -c1-12
}

# `helix_token_in_etcd` prints the storage key of the cluster's current token.
#
# The key and the end of its range are /bootstrap/ and /bootstrap0.
helix_token_in_etcd() {
  helix_etcd_api kv/range '{"key":"L2Jvb3RzdHJhcC8=","range_end":"L2Jvb3RzdHJhcDA=","keys_only":true}' 3 |
    helix_fields key | head -n 1 | base64 -d | sed 's/.*\///'
}
