import HelixModel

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
}
