package import HelixPlan

/// The inputs and the planned changes of a run, shortened for its history.
package struct RunOverview: Hashable, Sendable, Codable {
  /// The state of the Git repository that contains the inventory.
  package struct Revision: Hashable, Sendable, Codable {
    package var commit: String
    /// Whether a tracked file has uncommitted changes, or the run read an untracked file.
    package var isDirty: Bool

    package init(commit: String, isDirty: Bool) {
      self.commit = commit
      self.isDirty = isDirty
    }
  }

  /// The same change on one or more hosts.
  package struct Item: Hashable, Sendable, Codable {
    package var action: Action
    /// The address without its host.
    package var resource: String
    /// The changed settings or the names of the changed fields; may be empty.
    package var detail: String
    /// The first few hosts; `hostCount` is the total.
    package var hosts: [String]
    package var hostCount: Int

    /// Creates an item with truncated text.
    ///
    /// The caller must redact the text first.
    package init(_ action: Action, _ resource: String, detail: String, hosts: [String]) {
      self.action = action
      self.resource = truncatedForHistory(resource)
      self.detail = truncatedForHistory(detail)
      self.hosts = Array(hosts.prefix(10))
      hostCount = hosts.count
    }
  }

  private static let maxChanges: Int = 30

  /// The playbooks and the options that select the work; empty if there are none.
  package var arguments: String
  package var git: Revision?
  /// Up to `maxChanges` of the planned changes; `changeCount` is the total.
  package var changes: [Item]
  package var changeCount: Int

  package init(arguments: String, git: Revision?, changes: [Item]) {
    self.arguments = truncatedForHistory(arguments)
    self.git = git
    self.changes = Array(changes.prefix(Self.maxChanges))
    changeCount = changes.count
  }

  /// Adds the changes of a later phase of the same command.
  mutating func append(_ phase: RunOverview) {
    changes = Array((changes + phase.changes).prefix(Self.maxChanges))
    // Use wrapping addition, because the count in an edited record could overflow.
    changeCount &+= phase.changeCount
  }
}

/// Truncates a text for the history of runs.
func truncatedForHistory(_ text: String) -> String {
  text.count > 400 ? "\(text.prefix(400))…" : text
}
