. etcd-api.sh

# `helix_token_in_etcd` prints the storage key of the cluster's current token.
#
# The key and the end of its range are /bootstrap/ and /bootstrap0.
helix_token_in_etcd() {
  helix_etcd_api kv/range '{"key":"L2Jvb3RzdHJhcC8=","range_end":"L2Jvb3RzdHJhcDA=","keys_only":true}' 3 |
    helix_fields key | head -n 1 | base64 -d | sed 's/.*\///'
}
