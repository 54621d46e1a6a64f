# Checks the other etcd members.

. etcd-api.sh

# `helix_member_url ID FIELD` prints the first of a member's `peerURLs` or `clientURLs`, if it uses TLS.
helix_member_url() {
  helix_etcd_api cluster/member/list '{}' | tr -d ' \t\r\n' | sed 's/\["/"/g' | helix_fields ID "$2" |
    sed -n "s/^$1 https:/https:/p"
}

# `helix_peer_is_connected ID METRICS` succeeds if the local member's metrics show a connection to another member, and
# that member's peer port is not known to be unreachable.
#
# The metric alone can show a stopped member as active, because etcd lowers it only when a transfer fails (etcd
# server/etcdserver/api/rafthttp/peer_status.go). Other errors of curl, including its absence, are no evidence.
helix_peer_is_connected() (
  printf '%s\n' "$2" | grep -q "^etcd_network_active_peers{.*Remote=\"$(printf %x "$1")\".*} [1-9]" || exit 1
  url=$(helix_member_url "$1" peerURLs)
  [ -n "$url" ] || exit 0
  tls=$helix_data/server/tls/etcd status=0
  connected=$(curl -gs --http1.1 --noproxy '*' -m 5 --cacert "$tls/peer-ca.crt" --cert "$tls/peer-server-client.crt" \
    --key "$tls/peer-server-client.key" -o /dev/null -w '%{time_connect}' "$url/version" 2>/dev/null) || status=$?
  # Status 7 is a failed connection, and 28 a timeout.
  case $status:$connected in 28:*[1-9]*) ;; 7:* | 28:*) exit 1 ;; esac
)
