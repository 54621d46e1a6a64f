import HelixSpec

/// The voting members that a server's etcd knows while it has no leader.
enum EtcdPeers {
  /// Prints `peer MEMBER` for each; requires the functions of `EtcdMember.script`.
  ///
  /// k3s's `/db/info` lists no other member without quorum (k3s pkg/etcd/etcd.go, `infoHandler`). An etcd
  /// that starts without quorum serves no clients either, but it serves `/members` to peers, and k3s has
  /// it listen for them on loopback (`listenPeerURLs`). That port offers HTTP/2 and then fails with it.
  /// Hosts without curl try the JSON API.
  static let script = """
    if [ -d \(K3sPaths.etcdMember) ] &&
      helix_http 127.0.0.1 2381 /metrics | grep -q '^etcd_server_has_leader 0'
    then
      helix_peers() {
        curl -fgsS --http1.1 --noproxy '*' -m 2 --cacert \(tls)/peer-ca.crt --cert \(tls)/peer-server-client.crt \\
          --key \(tls)/peer-server-client.key "$1/members" 2>/dev/null
      }
      { helix_peers https://127.0.0.1:2380 || helix_peers "https://[::1]:2380" ||
        helix_etcd_api cluster/member/list '{}' 2; } |
        helix_fields name isLearner | awk '$2 != "true" { print "peer", $1 }'
    fi
    """

  private static let tls = "\(K3sPaths.server)/tls/etcd"
}
