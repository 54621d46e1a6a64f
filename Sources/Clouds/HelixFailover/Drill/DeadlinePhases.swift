import HelixAWS
import HelixApp
import HelixModel
import HelixPlan
import HelixVolumes

/// Sets, postpones and removes the `DrillDeadline` of a target.
struct DeadlinePhases: Sendable {
  let target: FailoverTarget
  let home: Site

  private var deadline: DrillDeadline { DrillDeadline(template: target.template) }

  private func groups() async throws -> [DrillDeadline.Group] {
    try await home.read(deadline.groupsFact, of: target)
  }

  /// Sets the deadline; the target's stack must be up to date.
  func set(with runner: PhaseRunner) async throws {
    let groups: [DrillDeadline.Group] = try await groups()
    let delay: String = DurationText(seconds: DrillDeadline.delay).oneUnit()
    var scheduling = phase(
      "schedule the deadline of the drill", deadline.scheduleInstructions(for: groups))
    scheduling.fields = groups.map { FieldChange($0.name, after: "stops after \(delay)") }
    try await runner.apply(scheduling, at: home)
    do {
      try await runner.apply(
        phase("enable the deadline", deadline.tagInstructions(for: groups)), at: home)
      try await runner.checkOwnership()
    } catch {
      // If this machine has stalled, a failover may have begun before the tags were set. Without the lock, no phase runs.
      // A separate task is not cancelled by Ctrl-C.
      await Task { await run(groups.map(deadline.untagScript)) }.value
      throw error
    }
  }

  /// Removes the deadline before a failover, also from groups whose tag AWS does not report yet.
  func revoke(with runner: PhaseRunner) async throws {
    try await remove(deadline.removalInstructions(for: groups()), with: runner)
  }

  /// Removes a reported deadline.
  func cleanUp(with runner: PhaseRunner) async throws {
    try await remove(cleanUpInstructions(), with: runner)
  }

  /// Switches traffic, and then removes a deadline whose tag has appeared late, even if the switch has failed.
  func cleanUp(with runner: PhaseRunner, after switchTraffic: () async throws -> Void) async throws
  {
    do {
      try await switchTraffic()
    } catch {
      if Failure(classifying: error)?.status != .interrupted { try? await cleanUp(with: runner) }
      throw error
    }
    try await cleanUp(with: runner)
  }

  /// Returns the instructions that remove a reported deadline; a stalled drill may still tag the other groups.
  func cleanUpInstructions() async throws -> [Instruction] {
    let groups: [DrillDeadline.Group] = try await groups()
    return groups.contains(where: \.isTagged) ? deadline.removalInstructions(for: groups) : []
  }

  private func remove(_ instructions: [Instruction], with runner: PhaseRunner) async throws {
    guard !instructions.isEmpty else { return }
    try await runner.apply(phase("remove the deadline of drills", instructions), at: home)
  }

  /// Ignores errors, because many attempts fit into one hour.
  fileprivate func postpone() async {
    guard let tagged = try? await groups().filter(\.isTagged), !tagged.isEmpty else { return }
    await run(tagged.map(deadline.scheduleScript))
  }

  private func phase(_ title: String, _ instructions: [Instruction]) -> PhaseChange {
    PhaseChange(
      type: "drill-deadline", title: title, host: .aws,
      reason: "it stops a killed drill, and must not stop a failover", instructions: instructions)
  }

  /// Runs scripts beside the phases, and ignores their results.
  private func run(_ scripts: [String]) async {
    let requests: [FactRequest] = scripts.enumerated().map { number, script in
      Fact<Bool>(
        "drill-deadline:\(number)", command: Script(script),
        parse: { (answer) throws(Diagnostic) in answer.status == 0 }, summary: { "\($0)" }
      ).request
    }
    _ = try? await home.queryAWS(requests)
  }
}

extension Site {
  func drillDeadline(of target: FailoverTarget) -> DeadlinePhases {
    DeadlinePhases(target: target, home: self)
  }

  /// Runs a drill, and postpones the deadlines of the targets until it ends.
  ///
  /// The first time is immediate, because the clean-up after a killed drill at EKS starts nodes.
  func postponeDeadlines(of targets: [FailoverTarget], during drill: () async throws -> Void)
    async throws
  {
    let deadlines: [DeadlinePhases] = targets.map(drillDeadline)
    for deadline in deadlines { await deadline.postpone() }
    let renewal = Task<Void, any Error> {
      while true {
        try await Task.sleep(for: .seconds(300))
        for deadline in deadlines { await deadline.postpone() }
      }
    }
    defer { renewal.cancel() }
    try await drill()
  }
}
