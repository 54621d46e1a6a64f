import HelixAWS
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
    try await runner.apply(
      PhaseChange(
        type: "drill-deadline", title: "set the deadline of the drill", host: .aws,
        fields: groups.map {
          FieldChange($0.name, after: "stops \(delay) after the drill is killed")
        },
        reason: "a killed drill would stay billed",
        instructions: deadline.setInstructions(for: groups)), at: home)
  }

  func remove(with runner: PhaseRunner) async throws {
    let tagged: [DrillDeadline.Group] = try await groups().filter(\.isTagged)
    guard !tagged.isEmpty else { return }
    try await runner.apply(
      PhaseChange(
        type: "drill-deadline", title: "remove the deadline of the drill", host: .aws,
        reason: "it would scale \(target.name) to zero",
        instructions: deadline.removalInstructions(for: tagged)), at: home)
  }

  /// Runs a drill, and postpones the deadline until it ends.
  ///
  /// The first time is immediate, because the clean-up after a killed drill at EKS starts nodes.
  func postpone(every interval: Duration = .seconds(300), during drill: () async throws -> Void)
    async throws
  {
    await postpone()
    let renewal = Task<Void, any Error> {
      while true {
        try await Task.sleep(for: interval)
        await postpone()
      }
    }
    defer { renewal.cancel() }
    try await drill()
  }

  /// Ignores errors, because many attempts fit into one hour. It is not a phase, because it runs beside the phases.
  private func postpone() async {
    guard let tagged = try? await groups().filter(\.isTagged), !tagged.isEmpty else { return }
    let requests: [FactRequest] = tagged.map { (group: DrillDeadline.Group) -> FactRequest in
      Fact<Bool>(
        "drill-deadline:\(group.name)", command: Script(deadline.scheduleScript(for: group)),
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
}
