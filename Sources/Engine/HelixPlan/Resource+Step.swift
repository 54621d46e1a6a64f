package import HelixModel

extension Resource {
  /// Returns a step that runs a script, with a timeout in seconds.
  package func step(
    _ name: String, _ title: String, on host: HostName, run script: String, timeout: Int = 120
  ) -> Step {
    step(name, title, on: host, [.run(script: script)], timeout: timeout)
  }

  /// Returns a step whose timeout is `timeout` plus the timeouts of its instructions.
  package func step(
    _ name: String, _ title: String, on host: HostName, after: [StepID] = [],
    _ instructions: [Instruction], undo: [Instruction] = [], quorumCost: QuorumCost? = nil,
    healthyVoterOnSuccess: HostName? = nil, timeout: Int = 120
  ) -> Step {
    Step(
      StepID(address, name), title: title, on: host, after: after, instructions, undo: undo,
      quorumCost: quorumCost, healthyVoterOnSuccess: healthyVoterOnSuccess, timeout: timeout)
  }
}

extension Step {
  /// Creates a step whose timeout is `timeout` plus the timeouts of its instructions.
  package init(
    _ id: StepID, title: String, on host: HostName, after: [StepID] = [],
    _ instructions: [Instruction], undo: [Instruction] = [], quorumCost: QuorumCost? = nil,
    healthyVoterOnSuccess: HostName? = nil, timeout: Int = 120
  ) {
    let waits = instructions.reduce(0) { sum, instruction in
      switch instruction {
      case .wait(let wait): sum + wait.timeout
      case .launch(let launch): sum + launch.timeout
      case .reboot(let reboot): sum + reboot.timeout
      case .replicate(let replica): sum + replica.timeout
      case .run, .feed, .write, .install, .upload, .download, .learn, .fetch, .provider: sum
      }
    }
    self.init(
      id, title: title, host: host, after: after, instructions: instructions, undo: undo,
      quorumCost: quorumCost, healthyVoterOnSuccess: healthyVoterOnSuccess, timeout: timeout + waits
    )
  }
}

extension Instruction {
  /// Returns a `run` instruction whose script starts with `title` as a comment, which events and errors display.
  package static func run(titled title: String, _ script: String) -> Instruction {
    .run(script: "# \(singleSpaced(title))\n\(script)")
  }
}
