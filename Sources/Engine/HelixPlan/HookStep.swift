package import HelixModel

/// A step that runs one command of a rollout hook.
///
/// Hook steps are recognized by ID, so a saved plan needs no key for them.
package struct HookStep: Hashable, Sendable, CustomStringConvertible {
  /// The point at which a hook runs.
  ///
  /// The raw value is both the key in cluster.yaml and the resource type.
  package enum Phase: String, Sendable {
    case beforeAll = "before-all"
    case before, after
    case afterAll = "after-all"
  }

  package let phase: Phase
  /// The node that the hook runs for; nil for `before-all` and `after-all` hooks.
  package let host: HostName?

  private static let commandPrefix = "run-"

  /// Parses a step ID; returns nil if the step is not a hook command.
  package init?(_ id: StepID) {
    guard let phase = Phase(rawValue: id.address.kind), id.name.hasPrefix(Self.commandPrefix)
    else { return nil }
    self.phase = phase
    host = id.address.host
  }

  /// Returns the ID of a command of a hook; numbers start at 1.
  package static func commandStepID(_ number: Int, of hook: ResourceAddress) -> StepID {
    StepID(hook, "\(commandPrefix)\(number)")
  }

  /// Returns the ID of a `before` hook's first step, which marks the matching `after` hook as pending.
  package static func markerStepID(of hook: ResourceAddress) -> StepID { StepID(hook, "mark") }

  /// Returns the ID of an `after` hook's first step, which waits until the nodes are back in service.
  ///
  /// This step depends on the `before` hook's marker step, unless an earlier run already set the marker.
  package static func readinessStepID(of hook: ResourceAddress) -> StepID { StepID(hook, "back") }

  /// The name of the hook in messages: `after (master-3)`.
  package var description: String { phase.rawValue + (host.map { " (\($0))" } ?? "") }
}
