# `helix_snapshot_key` reads a token and prints what tells what it has locked, snapshots too.
#
# `helix_token_in_etcd` prints it of the token that the cluster has now (k3s pkg/cluster/storage.go,
# `storageKey`). The key and the end of its range are /bootstrap/ and /bootstrap0.
helix_snapshot_key() {
  IFS= read -r helix_rest || [ -n "$helix_rest" ] || return
  case $helix_rest in K10*::*) helix_rest=${helix_rest#*::}; helix_rest=${helix_rest#*:} ;; esac
  printf '%s' "$helix_rest" | sha256sum | cut -c1-12
}
helix_token_in_etcd() {
  helix_etcd_api kv/range '{"key":"L2Jvb3RzdHJhcC8=","range_end":"L2Jvb3RzdHJhcDA=","keys_only":true}' 3 |
    helix_fields key | head -n 1 | base64 -d | sed 's/.*\///'
}
