package import HelixModel

/// An edge from one resource to another.
package struct Dependency: Sendable, Hashable {
  /// The condition that the target must meet.
  package enum Condition: Sendable, Hashable {
    /// It is in its desired state. If it is deferred, refused or fails, the dependent is skipped.
    /// It must be declared before the dependent.
    case succeeded
    /// Its steps have succeeded, if the plan changes it. A deferred or refused target does not
    /// block the dependent, and it may be declared later.
    case succeededIfChanged
    /// Its steps have succeeded, even if its change is detached.
    case succeededIfDetached
    /// Its steps have finished, with any result. Cleanup uses this.
    case finished
    /// It is neither deferred nor refused. It runs later and completes the dependent's change.
    case planned
    /// No order: `--target` includes it, because the change may depend on it once facts are read.
    case selected
  }

  package let target: ResourceAddress
  package let condition: Condition

  /// Returns a dependency on each of the targets.
  package static func on(
    _ targets: [ResourceAddress], _ condition: Condition = .succeeded
  ) -> [Dependency] {
    targets.map { Dependency(target: $0, condition: condition) }
  }
}

extension [Dependency] {
  /// Returns the targets that have a condition, in order.
  package func targets(_ condition: Dependency.Condition) -> [ResourceAddress] {
    compactMap { $0.condition == condition ? $0.target : nil }
  }
}
