import HelixModel

/// A node's etcd membership, read from the node condition `EtcdIsVoter`.
///
/// The k3s leader updates the condition every 15 s (k3s pkg/etcd/etcd.go, `manageLearners`, `setEtcdStatusCondition`).
/// Since k3s v1.28.6 and v1.29.1, the condition of any unresponsive member, including a learner, is `False` with the
/// reason `Unhealthy`. Such a member is treated as a voting member, because it may still count towards quorum.
package enum EtcdMember: Sendable, Hashable {
  /// A voting member, where `answers` is true if the member responded to the leader.
  ///
  /// A crashed server may be reported as responding for a while, or indefinitely in some versions.
  case voter(answers: Bool)
  case learner

  /// The JSONPath template that prints the status and reason of a node's `EtcdIsVoter` condition.
  package static let jsonPath =
    #"{.status.conditions[?(@.type=="EtcdIsVoter")].status}:"#
    + #"{.status.conditions[?(@.type=="EtcdIsVoter")].reason}"#

  /// Parses the output of `jsonPath`, and returns nil if the node is not an etcd member.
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
