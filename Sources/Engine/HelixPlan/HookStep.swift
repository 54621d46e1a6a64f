package import HelixModel

/// A step that runs one command of a rollout hook.
///
/// It is recognized by its ID, so this also works for the saved plans of earlier versions.
package struct HookStep: Hashable, Sendable, CustomStringConvertible {
  /// The point at which a hook runs; the raw value is its key in cluster.yaml and its resource type.
  package enum Phase: String, Sendable {
    case beforeAll = "before-all"
    case before, after
    case afterAll = "after-all"
  }

  package let phase: Phase
  /// The node whose change the hook surrounds; nil for the hooks around the whole rollout.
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
  package static func command(_ number: Int, of hook: ResourceAddress) -> StepID {
    StepID(hook, "\(commandPrefix)\(number)")
  }

  /// Returns the ID of the first step of a before hook, which marks its after hook as pending.
  package static func mark(of hook: ResourceAddress) -> StepID { StepID(hook, "mark") }

  /// Returns the ID of the first step of an after hook, which waits until its nodes are back in service.
  ///
  /// It depends on the mark of the before hook, unless an earlier run has set that mark.
  package static func check(of hook: ResourceAddress) -> StepID { StepID(hook, "back") }

  /// The name of the hook in messages: `after (master-3)`.
  package var description: String { phase.rawValue + (host.map { " (\($0))" } ?? "") }
}
