package import HelixModel

/// The changes shown by `plan`, and the steps executed by `apply`.
package struct Plan: Sendable, Codable {
  /// The version of the saved format; increment it for changes that older versions would misread.
  package static let currentFormat = 2

  package var format: Int
  /// One entry per resource, in playbook order, including unchanged resources.
  package var changes: [Change]
  package var graph: StepGraph
  /// The check to run before any step that may affect etcd quorum; nil if there is no such step.
  package var quorum: QuorumCheck?
  package var warnings: [Diagnostic]
  /// The cluster name; nil if the inventory has no cluster or an early build of 0.1 saved the plan.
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

/// A host, or the cluster, with changes that are deferred to a later run.
package struct DeferredScope: Hashable, Sendable, Codable {
  package var host: String
  package var reason: String?

  package init(host: String, reason: String? = nil) {
    self.host = host
    self.reason = reason
  }
}

extension Diagnostic {
  /// The summary for a change that is deferred only because of another resource.
  static let deferredSummary = "deferred"

  package var isDeferredByDependency: Bool { summary == Self.deferredSummary }
}

extension Plan {
  /// The changes to apply, in order.
  package var pendingChanges: [Change] {
    changes.filter { $0.action != .none && $0.status == .planned }
  }

  /// The reasons that the plan must not be applied; empty if it is safe to apply.
  package var refusals: [Diagnostic] {
    let refused = changes.compactMap { change -> Diagnostic? in
      if case .refused(let diagnostic) = change.status { diagnostic } else { nil }
    }
    return refused.uniqued()
  }

  /// The names of the scopes, such as hosts or the cluster, that have pending changes, in order.
  package var changedScopes: [String] { pendingChanges.map(\.address.scope.name).uniqued() }

  /// The changes that are deferred to a later run.
  package var deferred: [Change] {
    changes.filter { if case .deferred = $0.status { true } else { false } }
  }

  /// The scopes with deferred changes.
  ///
  /// A scope's `reason` is nil if the scope is blocked only by dependencies.
  package var deferredScopes: [DeferredScope] {
    var reasons: [String: String] = [:]
    var hosts: [String] = []
    for change in changes {
      guard case .deferred(let why) = change.status else { continue }
      let host = change.address.scope.name
      if !hosts.contains(host) { hosts.append(host) }
      if reasons[host] == nil, !why.isDeferredByDependency { reasons[host] = why.summary }
    }
    return hosts.map { DeferredScope(host: $0, reason: reasons[$0]) }
  }

  /// The number of pending changes per action.
  package var counts: [Action: Int] {
    pendingChanges.reduce(into: [:]) { counts, change in counts[change.action, default: 0] += 1 }
  }

  /// The numbers of deferred and refused changes.
  package var blockedCounts: (deferred: Int, refused: Int) {
    (deferred.count, changes.count { if case .refused = $0.status { true } else { false } })
  }
}

extension Plan {
  package var stepsByID: [StepID: Step] {
    Dictionary(graph.steps.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
  }
}
