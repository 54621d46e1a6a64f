import HelixModel

/// A node's etcd membership, as k3s's leader writes it to the node condition `EtcdIsVoter` every 15 s.
///
/// Source: k3s pkg/etcd/etcd.go, `manageLearners` and `setEtcdStatusCondition`. Since v1.28.6 and v1.29.1 an
/// unresponsive member is `False` with the reason `Unhealthy`, whether it votes or is a learner. It may still count
/// towards the majority, so it is treated as a voting member.
package enum EtcdMember: Sendable, Hashable {
  /// A voting member, and whether its etcd responded to the leader.
  ///
  /// A crashed server may be reported as responding for a while, or indefinitely in some versions.
  case voter(answers: Bool)
  case learner

  /// The status and reason of a node's condition, as `kubectl -o jsonpath` prints them.
  package static let jsonPath =
    #"{.status.conditions[?(@.type=="EtcdIsVoter")].status}:"#
    + #"{.status.conditions[?(@.type=="EtcdIsVoter")].reason}"#

  /// Parses `jsonPath`; nil for a node that is not an etcd member.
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
