package import HelixModel

/// An edge from one resource to another.
package struct Dependency: Sendable, Hashable {
  /// The condition that the target must meet.
  package enum Condition: Sendable, Hashable {
    /// The target reaches its desired state; if it is deferred, refused or fails, the dependent is skipped.
    /// The target must be declared before the dependent.
    case succeeded
    /// The target's steps have succeeded, if the plan changes it. A deferred or refused target does not block the
    /// dependent. The target may be declared later.
    case succeededIfChanged
    /// The target's steps have succeeded, even if its change is detached.
    case succeededIfDetached
    /// The target's steps have finished, successfully or not. Cleanup steps use this.
    case finished
    /// The target is neither deferred nor refused. It runs later and completes the dependent's change.
    case planned
    /// No ordering; `--target` also selects the target, because the facts may reveal a dependency on it.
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
  /// Returns the targets of the dependencies with the given condition, in order.
  package func targets(_ condition: Dependency.Condition) -> [ResourceAddress] {
    compactMap { $0.condition == condition ? $0.target : nil }
  }
}
