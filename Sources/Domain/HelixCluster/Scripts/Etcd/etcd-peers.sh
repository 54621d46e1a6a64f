. etcd-api.sh

# `helix_etcd_peers` prints `peer MEMBER` for each voting member that the local etcd knows while it is unhealthy.
# It must run after `helix_etcd` of etcd-status.sh, whose report it reads.
#
# `helix_etcd` lists no member without quorum. An etcd that starts without quorum serves no clients at all, but it
# serves `/members` to peers, and k3s has it listen for them on loopback (k3s pkg/etcd/etcd.go, `listenPeerURLs`).
#
# `helix_request` cannot send this request: it needs the peer certificate, and HTTP/1.1, because that port offers
# HTTP/2 and then fails with it. Hosts without curl try the JSON API.
helix_peer_members() {
  helix_tls=$helix_data/server/tls/etcd
  curl -fgsS --http1.1 --noproxy '*' -m 2 --cacert "$helix_tls/peer-ca.crt" \
    --cert "$helix_tls/peer-server-client.crt" --key "$helix_tls/peer-server-client.key" "$1/members" 2>/dev/null
}
helix_etcd_peers() {
  case ${helix_etcd_report-} in *unhealthy)
    { helix_peer_members https://127.0.0.1:2380 || helix_peer_members "https://[::1]:2380" ||
      helix_etcd_api cluster/member/list '{}' 2; } |
      helix_fields name isLearner | awk '$2 != "true" { print "peer", $1 }' ;;
  esac
}
