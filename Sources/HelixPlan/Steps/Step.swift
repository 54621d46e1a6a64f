package import HelixModel

/// The name of a step: the resource it serves and what it does there.
package struct StepID: Hashable, Sendable {
  package let address: ResourceAddress
  package let name: String

  package init(_ address: ResourceAddress, _ name: String) {
    self.address = address
    self.name = name
  }
}

extension StepID: StringCodable, Comparable {
  package static let noun = "a step"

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

/// A user other than root that runs the instructions of a step.
package struct StepUser: Hashable, Sendable, Codable {
  /// The name of the user; nil for the login user.
  package var name: String?
  /// Whether root checks the host's fence first; false if the login user cannot become root.
  package var isFenced: Bool

  package init(name: String?, isFenced: Bool) {
    self.name = name
    self.isFenced = isFenced
  }

  package var become: Become { name.map(Become.user) ?? .never }
}

/// A piece of work that is safe to do again.
package struct Step: Hashable, Sendable, Codable {
  package var id: StepID
  /// For people: `start k3s and wait until master-1 is ready`.
  package var title: String
  /// Where its instructions run; nil for a step that only marks a place in the order.
  package var host: HostName?
  /// Must have succeeded.
  package var after: [StepID]
  /// The steps of `after` that do not block this one if they are deferred during the run.
  package var toleratesDeferralOf: [StepID]?
  /// Must have ended, however they ended.
  package var follows: [StepID]
  package var instructions: [Instruction]
  /// Done when one of them has failed, so that the host is left as it was found; not when the run
  /// was stopped, nor while it would cost a vote that etcd cannot spare.
  package var undo: [Instruction]
  package var spends: QuorumCost?
  /// The server whose voter is healthy once it has succeeded.
  ///
  /// A step that spends `membership` and names nobody takes a member out.
  package var brings: HostName?
  /// Seconds for the whole step.
  package var timeout: Int
  /// What it will ask whoever applies the plan; nil for nothing.
  package var question: String?
  /// The user that runs its `run` and `write` instructions; nil for root.
  package var user: StepUser?
  /// The seconds for which it watches a canary; nil for other steps.
  package var watch: Int?

  package init(
    _ id: StepID, title: String, host: HostName?, after: [StepID] = [], follows: [StepID] = [],
    instructions: [Instruction], undo: [Instruction] = [], spends: QuorumCost? = nil,
    brings: HostName? = nil, timeout: Int = 120
  ) {
    self.id = id
    self.title = title
    self.host = host
    self.after = after
    self.follows = follows
    self.instructions = instructions
    self.undo = undo
    self.spends = spends
    self.brings = brings
    self.timeout = timeout
  }

  /// Whether the step can defer its change during the run.
  package var mayDefer: Bool {
    instructions.contains { instruction in
      guard case .launch(let script) = instruction else { return false }
      return script.failures?[BackgroundScript.deferredStatus] != nil
    }
  }

  /// Returns the step with the duration of its canary watch; 0 means that it has none.
  package func watching(for seconds: Int) -> Step {
    var step = self
    step.watch = seconds > 0 ? seconds : nil
    return step
  }
}
