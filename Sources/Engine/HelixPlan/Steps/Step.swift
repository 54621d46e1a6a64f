package import HelixModel

/// The identity of a step: the address of its resource, and a name that is unique within the resource.
package struct StepID: Hashable, Sendable {
  package let address: ResourceAddress
  package let name: String

  package init(_ address: ResourceAddress, _ name: String) {
    self.address = address
    self.name = name
  }
}

extension StepID: StringCodable, Comparable {
  package static let displayName = "a step"

  package init?(_ text: String) {
    guard let mark = text.lastIndex(of: "#"), let address = ResourceAddress(String(text[..<mark]))
    else {
      return nil
    }
    self.init(address, String(text[text.index(after: mark)...]))
  }

  package var description: String { "\(address)#\(name)" }

  package static func < (left: StepID, right: StepID) -> Bool {
    (left.address, left.name) < (right.address, right.name)
  }
}

/// The non-root user that runs a step's instructions.
package struct StepUser: Hashable, Sendable, Codable {
  /// The name of the user; nil for the login user.
  package var name: String?
  /// Whether to check the run's fencing token as root before each instruction.
  ///
  /// This is false if the login user cannot become root.
  package var isFenced: Bool

  package init(name: String?, isFenced: Bool) {
    self.name = name
    self.isFenced = isFenced
  }

  package var become: Become { name.map(Become.user) ?? .never }
}

/// An idempotent unit of work in a plan.
package struct Step: Hashable, Sendable, Codable {
  package var id: StepID
  /// The display title: `start k3s and wait until master-1 is ready`.
  package var title: String
  /// The host that runs the instructions; nil for a barrier, which only orders other steps.
  package var host: HostName?
  /// The steps that must succeed before this step starts.
  package var after: [StepID]
  /// The dependencies in `after` that do not block this step if they are deferred at run time.
  package var toleratesDeferralOf: [StepID]?
  /// The steps that must finish, successfully or not, before this step starts.
  package var follows: [StepID]
  package var instructions: [Instruction]
  /// The instructions that roll back the host if one of `instructions` fails.
  ///
  /// They do not run if the run was stopped, or while they would break etcd quorum.
  package var undo: [Instruction]
  /// The effect of the step on etcd quorum; nil if it has none.
  package var quorumCost: QuorumCost?
  /// The server that is a healthy voting member after this step succeeds.
  ///
  /// If this is nil and `quorumCost` is `membership`, the step removes a member.
  package var healthyVoterOnSuccess: HostName?
  /// The time limit for the whole step, in seconds.
  package var timeout: Int
  /// The prompt that the step shows during apply; nil if it has none.
  package var question: String?
  /// The user that runs the `run` and `write` instructions; nil for root.
  package var user: StepUser?
  /// The seconds for which the step monitors a canary; nil for other steps.
  package var watch: Int?

  private enum CodingKeys: String, CodingKey {
    case id, title, host, after, toleratesDeferralOf, follows, instructions, undo
    case quorumCost = "spends"
    case healthyVoterOnSuccess = "brings"
    case timeout, question, user, watch
  }

  package init(
    _ id: StepID, title: String, host: HostName?, after: [StepID] = [], follows: [StepID] = [],
    instructions: [Instruction], undo: [Instruction] = [], quorumCost: QuorumCost? = nil,
    healthyVoterOnSuccess: HostName? = nil, timeout: Int = 120
  ) {
    self.id = id
    self.title = URLLogins.hidden(in: title)
    self.host = host
    self.after = after
    self.follows = follows
    self.instructions = instructions
    self.undo = undo
    self.quorumCost = quorumCost
    self.healthyVoterOnSuccess = healthyVoterOnSuccess
    self.timeout = timeout
  }

  /// Whether the step can defer its change during the run.
  package var mayDefer: Bool {
    instructions.contains { instruction in
      guard case .launch(let script) = instruction else { return false }
      return script.failures?[BackgroundScript.deferredStatus] != nil
    }
  }

  /// Returns a copy that monitors a canary for `seconds`; 0 means no monitoring.
  package func withCanaryWatch(for seconds: Int) -> Step {
    var step = self
    step.watch = seconds > 0 ? seconds : nil
    return step
  }
}
