package import HelixModel

/// An edge from one resource to another.
package struct Dependency: Sendable, Hashable {
  /// The condition that the target must meet.
  package enum Condition: Sendable, Hashable {
    /// The target must reach its desired state first.
    ///
    /// If the target is deferred, is refused or fails, the dependent is skipped. The target must be declared before the
    /// dependent.
    case succeeded
    /// If the plan changes the target, the target's steps must succeed first.
    ///
    /// A deferred or refused target does not block the dependent. The target may be declared later.
    case succeededIfChanged
    /// The target's steps must succeed first, even if the target's change sets `isDetached`.
    case succeededIfDetached
    /// The target's steps have finished, successfully or not. Cleanup steps use this.
    case finished
    /// The target must not be deferred or refused, because it runs later and completes the dependent's change.
    ///
    /// For example, a configuration file needs the service restart that applies it.
    case planned
    /// Selecting the dependent with `--target` also selects this target, without imposing an order.
    ///
    /// Use this if the gathered facts may add a dependency that does impose an order.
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
