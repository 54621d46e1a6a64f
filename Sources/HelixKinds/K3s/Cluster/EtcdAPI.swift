import HelixModel
import HelixPlan

/// What a server's own etcd is told through its JSON API, with k3s's own client certificate.
enum EtcdAPI {
  /// `helix_etcd_api PATH JSON [SECONDS]` prints the answer.
  ///
  /// The API is on port 2382, and in older releases on that of all clients (k3s pkg/etcd/etcd.go,
  /// `listenClientHTTPURLs`).
  static let shell = """
    helix_etcd_api() {
      helix_tls=\(K3sPaths.server)/tls/etcd
      for helix_port in 2382 2379; do
        helix_url=https://127.0.0.1:$helix_port/v3/$1
        if command -v curl >/dev/null 2>&1; then
          curl -fsS --noproxy '*' -m "${3:-10}" --cacert "$helix_tls/server-ca.crt" --cert "$helix_tls/client.crt" \\
            --key "$helix_tls/client.key" -d "$2" "$helix_url"
        elif command -v wget >/dev/null 2>&1; then
          wget -q -O - --no-proxy -T "${3:-10}" -t 1 --ca-certificate="$helix_tls/server-ca.crt" \\
            --certificate="$helix_tls/client.crt" --private-key="$helix_tls/client.key" --post-data="$2" "$helix_url"
        else
          printf 'POST /v3/%s HTTP/1.0\\r\\nContent-Length: %s\\r\\n\\r\\n%s' "$1" "${#2}" "$2" |
            timeout "${3:-10}" openssl s_client -quiet -connect "127.0.0.1:$helix_port" \\
              -CAfile "$helix_tls/server-ca.crt" -cert "$helix_tls/client.crt" -key "$helix_tls/client.key" |
            awk 'NR == 1 && !/ 200/ { exit 1 } body { print } /^\\r?$/ { body = 1 }'
        fi 2>/dev/null && return
      done
      return 1
    }
    """

  /// Takes the member of a node out that the cluster does not have any more; never one that learns or answers.
  ///
  /// k3s calls a member after its node, with eight digits behind (pkg/etcd/etcd.go, `setName`). Whether one
  /// answers tells etcd's own count of the peers that it is connected with. The member that is asked is not in that
  /// count, and may have another node's name: it keeps its own when its server is renamed.
  static func removal(ofMember node: String) -> String {
    """
    # remove the member \(node) from etcd
    \(ShellLibrary.http)
    \(shell)
    members=$(helix_etcd_api cluster/member/list '{}') || { echo 'etcd does not list its members' >&2; exit 1; }
    peers=$(helix_http 127.0.0.1 2381 /metrics) || { echo 'etcd does not tell whom it hears' >&2; exit 1; }
    for member in $(printf '%s\\n' "$members" | tr '{' '\\n' |
      sed -n 's/^"ID":"\\([0-9]*\\)","name":"\(node.replacing(".", with: #"\."#))-[0-9a-f]\\{8\\}".*/\\1 &/p' |
      sed 's/ .*"isLearner":true.*/-learner/; s/ .*//'); do
      case $member in *-learner) echo 'it is a learner, which k3s itself removes' >&2; exit 1 ;; esac
      if printf '%s\\n' "$members" | grep -q "\\"member_id\\":\\"$member\\"" || printf '%s\\n' "$peers" |
        grep -q "^etcd_network_active_peers{.*Remote=\\"$(printf %x "$member")\\".*} [1-9]"
      then
        echo 'it answers: k3s still runs on its machine' >&2
        exit 1
      fi
      helix_etcd_api cluster/member/remove "{\\"ID\\":\\"$member\\"}" >/dev/null ||
        { echo 'etcd did not remove it' >&2; exit 1; }
    done
    """
  }
}

/// Moves etcd's leadership away from a server before that stops.
///
/// Else another server's k3s may lose its leases while a new leader is found, and end about ten seconds
/// later: two of three servers would be away at once.
enum EtcdLeadership {
  /// Notes when a leader was stopped all the same.
  private static let mark = "/run/helix-infra-etcd-leader"

  /// Has another voter lead, where this server does; a server that cannot is stopped all the same.
  static let handOver = """
    # let another server lead etcd
    \(ShellLibrary.http)
    \(EtcdAPI.shell)
    leads() { helix_http 127.0.0.1 2381 /metrics | grep -q '^etcd_server_is_leader 1'; }
    rm -f \(mark)
    others=
    if leads; then
      own=$(helix_etcd_api maintenance/status '{}' | sed -n 's/.*"member_id":"\\([0-9]*\\)".*/\\1/p')
      for member in $(helix_etcd_api cluster/member/list '{}' | tr '{' '\\n' |
        sed -n '/"isLearner":true/d; s/^"ID":"\\([0-9]*\\)".*/\\1/p'); do
        [ "$member" != "$own" ] || continue
        others=yes
        helix_etcd_api maintenance/transfer-leadership "{\\"targetID\\":\\"$member\\"}" >/dev/null && break
      done
      [ -z "$others" ] || ! leads || : >\(mark)
    fi
    """

  /// Longer than a server's k3s takes to end that has lost its leases to a leader that stopped.
  static let isSettled = Wait(
    "the other servers are past the change of etcd's leader",
    script: """
      [ ! -e \(mark) ] || [ $(($(date +%s) - $(stat -c %Y \(mark)))) -ge 15 ]
      """, timeout: 60, interval: 1)
}
