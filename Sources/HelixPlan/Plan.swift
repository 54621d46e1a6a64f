package import HelixModel

/// What is to be done and why, as data: what `plan` shows is what `apply` does.
package struct Plan: Sendable, Codable {
  /// Rises when the saved form changes in a way that older readers would misread.
  package static let currentFormat = 2

  package var format: Int
  /// Every resource, in the order of the playbooks, those that need nothing included.
  package var changes: [Change]
  package var graph: StepGraph
  /// How votes are counted before a step that may cost one; nil when no step does.
  package var quorum: QuorumCheck?
  package var warnings: [Diagnostic]
  /// The name of the inventory's cluster; nil if it has none, and in the plans of older versions.
  package var cluster: String?
  package var notes = PlanNotes()

  private enum CodingKeys: CodingKey { case format, changes, graph, quorum, warnings, cluster }

  package init(
    changes: [Change], graph: StepGraph, quorum: QuorumCheck? = nil, warnings: [Diagnostic] = []
  ) {
    format = Self.currentFormat
    self.changes = changes
    self.graph = graph
    self.quorum = quorum
    self.warnings = warnings
  }
}

/// A host on which something is left for a later run, or the cluster.
package struct LeftOut: Hashable, Sendable, Codable {
  package var host: String
  package var reason: String?

  package init(host: String, reason: String? = nil) {
    self.host = host
    self.reason = reason
  }
}

extension Diagnostic {
  /// The summary of what is deferred for something else.
  static let consequence = "deferred"

  fileprivate var isConsequence: Bool { summary == Self.consequence }
}

extension Plan {
  /// The changes that are to be made, in order.
  package var pending: [Change] {
    changes.filter { $0.action != .none && $0.status == .planned }
  }

  /// Why the plan must not be applied as it is; empty when it may.
  package var refusals: [Diagnostic] {
    let refused = changes.compactMap { change -> Diagnostic? in
      if case .refused(let diagnostic) = change.status { diagnostic } else { nil }
    }
    return refused.uniqued()
  }

  /// The hosts that are to be changed, in order, and the cluster.
  package var changedScopes: [String] { pending.map(\.address.scope.name).uniqued() }

  /// The changes left for a later run.
  package var deferred: [Change] {
    changes.filter { if case .deferred = $0.status { true } else { false } }
  }

  /// The hosts on which something is left for a later run, each with the reason where it is its own, and the
  /// cluster.
  package var leftOut: [LeftOut] {
    var reasons: [String: String] = [:]
    var hosts: [String] = []
    for change in changes {
      guard case .deferred(let why) = change.status else { continue }
      let host = change.address.scope.name
      if !hosts.contains(host) { hosts.append(host) }
      if reasons[host] == nil, !why.isConsequence { reasons[host] = why.summary }
    }
    return hosts.map { LeftOut(host: $0, reason: reasons[$0]) }
  }

  /// How many changes of each sort are to be made.
  package var counts: [Action: Int] {
    pending.reduce(into: [:]) { counts, change in counts[change.action, default: 0] += 1 }
  }

  /// How many changes are deferred, and how many are refused.
  package var exceptions: (deferred: Int, refused: Int) {
    (deferred.count, changes.count { if case .refused = $0.status { true } else { false } })
  }
}
