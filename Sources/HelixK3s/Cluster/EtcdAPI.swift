import HelixModel
package import HelixPlan
import HelixSpec

/// What a server's own etcd is told through its JSON API, with k3s's own client certificate.
package enum EtcdAPI {
  /// Takes the member of a node out that the cluster does not have any more; never one that learns or answers.
  ///
  /// k3s calls a member after its node, with eight digits behind (pkg/etcd/etcd.go, `setName`). Whether one
  /// answers tells etcd's own count of the peers that it is connected with. The member that is asked is not in that
  /// count, and may have another node's name: it keeps its own when its server is renamed.
  package static func removal(ofMember node: String) -> String {
    #"""
    # remove the member \#(node) from etcd
    \#(ScriptLibrary.etcdMembers)
    list() { helix_members || { echo 'etcd did not list its members; see: journalctl -u k3s' >&2; exit 1; }; }
    named() { printf '%s\n' "$members" | grep '^[0-9]* \#(node.replacing(".", with: #"\."#))-[0-9a-f]\{8\} '; }
    list
    peers=$(helix_http 127.0.0.1 2381 /metrics) || { echo 'etcd does not tell whom it hears' >&2; exit 1; }
    if named | grep -q ' true$'; then echo 'it is a learner, which k3s itself removes' >&2; exit 1; fi
    for member in $(named | cut -d ' ' -f 1); do
      if [ "$member" = "$own" ] || printf '%s\n' "$peers" |
        grep -q "^etcd_network_active_peers{.*Remote=\"$(printf %x "$member")\".*} [1-9]"
      then
        echo 'it answers: k3s still runs on its machine' >&2
        exit 1
      fi
      # A request that times out can still take effect, so the list decides.
      helix_etcd_api cluster/member/remove "{\"ID\":\"$member\"}" >/dev/null || true
    done
    list
    if named >/dev/null; then
      echo '\#(node) is still a member of etcd; see: journalctl -u k3s' >&2
      exit 1
    fi
    """#
  }
}

/// Moves etcd's leadership away from a server before that stops.
///
/// Else another server's k3s may lose its leases while a new leader is found, and end about ten seconds
/// later: two of three servers would be away at once.
package enum EtcdLeadership {
  /// Notes when a leader was stopped all the same.
  private static let mark = "/run/helix-infra-etcd-leader"

  /// Has another voter lead, where this server does; a server that cannot is stopped all the same.
  package static let handOver = """
    # let another server lead etcd
    \(ScriptLibrary.etcdMembers)
    leads() { helix_http 127.0.0.1 2381 /metrics | grep -q '^etcd_server_is_leader 1'; }
    rm -f \(mark)
    if leads; then
      if helix_members; then
        for member in $(printf '%s\\n' "$members" | sed "/^$own /d; / true\\$/d; s/ .*//"); do
          : >\(mark)
          helix_etcd_api maintenance/transfer-leadership "{\\"targetID\\":\\"$member\\"}" >/dev/null || true
          leads || { rm -f \(mark); break; }
        done
      else : >\(mark); fi
      [ ! -e \(mark) ] || echo 'etcd did not transfer leadership; stopping this server causes an election' >&2
    fi
    """

  /// Longer than a server's k3s takes to end that has lost its leases to a leader that stopped.
  package static let settled = Wait(
    "the other servers are past the change of etcd's leader",
    script: """
      [ ! -e \(mark) ] || [ $(($(date +%s) - $(stat -c %Y \(mark)))) -ge 15 ]
      """, timeout: 60, interval: 1)
}
