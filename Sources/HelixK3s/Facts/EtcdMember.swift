import HelixModel
import HelixPlan
import HelixSpec

/// A node's part in etcd, as k3s's leader writes it into the node's condition `EtcdIsVoter` every 15 s.
///
/// Source: k3s pkg/etcd/etcd.go, `manageLearners` and `setEtcdStatusCondition`. Since v1.28.6 and v1.29.1
/// a member that does not answer is `False` with the reason `Unhealthy`, be it a voter or a learner. It
/// counts for the majority all the same, so it is taken for a voter.
package enum EtcdMember: Sendable, Hashable {
  /// With whether its etcd answered the leader; a server that died may be said to answer for a while, or
  /// in some releases for ever.
  case voter(answers: Bool)
  case learner

  /// The status and reason of a node's condition, as `kubectl -o jsonpath` prints them.
  package static let cell =
    #"{.status.conditions[?(@.type=="EtcdIsVoter")].status}:"#
    + #"{.status.conditions[?(@.type=="EtcdIsVoter")].reason}"#

  /// Reads `cell`; nil for a node that is no member of etcd.
  package init?(cell: some StringProtocol) {
    let words = cell.split(separator: ":", omittingEmptySubsequences: false)
    switch (words[0], words.count > 1 ? words[1] : "") {
    case ("", _), (_, "NotAMember"): return nil
    case ("True", _): self = .voter(answers: true)
    case (_, "MemberIsLearner"): self = .learner
    default: self = .voter(answers: false)
    }
  }

  package var isVoter: Bool { self != .learner }
  var answers: Bool { self == .voter(answers: true) }

  /// POSIX sh with a function `helix_etcd` that prints what `EtcdStatus` reads of a server's own etcd.
  ///
  /// etcd's listener on the loopback interface needs no certificate; `/health` there is a read through the
  /// majority, so it tells of more than the one process. `/metrics` answers also where that fails. The list
  /// of members is k3s's `/db/info`, which needs no credentials there (k3s pkg/etcd/etcd.go, `handler`;
  /// pull request 10001). Where etcd does not answer, older releases list the server alone, without an
  /// ID. What was removed from etcd while it ran leaves a tombstone, and rejoins by itself.
  static let script = """
    \(ScriptLibrary.etcdAPI)
    \(ScriptLibrary.localServer)
    helix_etcd() {
      [ -d \(K3sPaths.etcdMember) ] || { echo etcd absent; return; }
      if helix_http 127.0.0.1 2381 /health | grep -q '"health": *"true"'; then echo etcd healthy
      else
        echo etcd unhealthy
        ! helix_etcd_api maintenance/alarm '{"action":"GET"}' 3 | grep -q CORRUPT || echo corrupt
      fi
      helix_http 127.0.0.1 2381 /metrics | awk '$2 == 1 && /^etcd_server_is_(leader|learner) / {
        print /leader/ ? "leader" : "learner" }'
      [ -e \(K3sPaths.etcd)/tombstone ] || printf 'self %s\\n' "$(cat \(K3sPaths.etcd)/name 2>/dev/null)"
      helix_request 4 "$(helix_local_server)/db/info" | helix_fields ID name isLearner |
        awk '{ print "member", ($2 == "-" ? "\(EtcdStatus.joining)" : $2), ($3 == "true" ? "learner" : "voter") }'
    }
    """

  /// awk that reads lines of a cell, a node's name and whether it is ready, and prints what `EtcdStatus`
  /// reads of voters.
  static let awk = """
    $1 !~ /^[A-Z]/ || $1 ~ /:(MemberIsLearner|NotAMember)$/ { next }
    { print "voter", $2, $1 ~ /^True/ ? $3 : "Unhealthy" }
    """
}
