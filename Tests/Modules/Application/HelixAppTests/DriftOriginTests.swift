@testable import HelixApp
@testable import HelixCLI
import HelixK3s
import HelixModel
import HelixPlan
@testable import HelixRun
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the origin of drift")
struct DriftOriginTests {
  private typealias Records = [HostName: [String: String]]
  private static let host: HostName = "master-1"

  private func fixturePlan(_ name: String) throws -> Plan {
    try K3sCase.named(name).plan()
  }

  private func driftLines(_ plan: Plan) -> [String] {
    plan.pendingChanges.map(\.address).filter { !plan.notes.triggeredChanges.contains($0) }.map {
      "\($0)"
    }
  }

  @Test("does not count follow-up changes, such as hooks and restarts, as drift")
  func consequences() throws {
    #expect(
      driftLines(try fixturePlan("hooks-around-agents"))
        == (1...3).map { "worker-\($0)/k3s-config" })
    let upgrade = driftLines(try fixturePlan("hooks-around-an-upgrade"))
    #expect(!upgrade.isEmpty && upgrade.allSatisfy { $0.hasSuffix("/k3s-artifact") }, "\(upgrade)")
  }

  @Test("counts pending hooks and restarts as drift if they are the only changes")
  func pendingHooksAndRestarts() throws {
    #expect(
      driftLines(try fixturePlan("hooks-pending")) == [
        "worker-1/after:restart", "cluster/after-all",
      ])
    #expect(
      driftLines(try fixturePlan("restart-pending")).contains { $0.hasSuffix("/k3s-service") })
  }

  @Test("a plan lists the unreachable hosts in its notes")
  func unreachableHost() throws {
    let notes = try fixturePlan("server-unreachable").notes
    #expect(Array(notes.unreachableHosts.keys) == ["master-2"])
  }

  @Test("the notes list this machine if its facts cannot be read, so its error is printed once")
  func unreachableController() throws {
    let cluster = try K3sCaseCluster("server master-1 fresh\nkubeconfig kubeconfig")
    var observation = try cluster.observation { _, _ in nil }
    observation.hosts[.controller] = .unreachable(Diagnostic("sh is missing"))
    let plan = try Planner.plan(
      try cluster.desired(hosts: ["master-1"]), observation: observation,
      fingerprints: PlainFingerprints())
    #expect(Array(plan.notes.unreachableHosts.keys) == [.controller])
  }

  // MARK: - Records

  @Test("a run with --lost is not recorded as the state that the files alone declare")
  func lostNodes() throws {
    let digests = try [nil, ["master-3"]].map { lost in
      let request = PlanRequest(
        inventory: "\(repository.path)/inventory",
        playbooks: ["\(repository.path)/playbooks/k3s.yaml"], lost: lost)
      return try Project.load(request, catalogue: .all, vault: .configured()).digest
    }
    #expect(digests[0] != digests[1])
  }

  /// Returns the applied state for a host whose state file contains `records`.
  private func appliedState(_ records: Records) -> AppliedState {
    let text = (records[Self.host] ?? [:]).map { "\($0.value)\t\($0.key)\n" }.joined()
    return AppliedState(
      Observation(hosts: [
        Self.host: .answered([AppliedState.request.id: FactAnswer(status: 0, output: text)])
      ]))
  }

  /// Returns a plan that writes a file.
  ///
  /// `asDiff` selects whether the change is shown as a diff or as a digest.
  private func filePlan(_ text: String, over current: String, asDiff: Bool) throws -> Plan {
    let field =
      asDiff
      ? FieldChange("/file", diff: unifiedDiff(from: current, to: text))
      : FieldChange("/file", before: current, after: text)
    return try filePlan(TemplateText(text), shownAs: field)
  }

  private func filePlan(_ content: TemplateText, shownAs field: FieldChange) throws -> Plan {
    let address = ResourceAddress(host: Self.host, kind: "file")
    let step = Step(
      StepID(address, "write"), title: "write", on: Self.host,
      [.write(FileWrite(path: "/file", content: content))])
    return Plan(
      changes: [
        Change(address: address, action: .update, fields: [field], reason: "", steps: [step.id])
      ], graph: try StepGraph([step]))
  }

  private func recordsAfterApplying(_ plan: Plan, to records: Records = [:], sources: String?)
    -> Records
  {
    appliedState(records).records(
      after: plan, done: Set(plan.graph.steps.map(\.id)), sources: sources,
      settledBy: K3sService.kind)
  }

  private func driftOrigin(_ plan: Plan, _ records: Records, sources: String) -> String {
    var plan = plan
    appliedState(records).assignOrigins(&plan, sources: sources, except: [])
    return plan.changes[0].origin?.rawValue ?? "unknown"
  }

  @Test("a staged file counts as applied only after its restart", arguments: [true, false])
  func stagedFile(isRestarted: Bool) throws {
    let plan = try fixturePlan("hooks-around-agents")
    let write = try plan.requireStep("worker-1/k3s-config#write").id
    let restart = try plan.requireStep("worker-1/k3s-service#restart").id
    let done: Set<StepID> = isRestarted ? [write, restart] : [write]
    #expect(plan.effectiveSteps(among: done).contains(write) == isRestarted)
  }

  @Test("an edit explains the drift of a dependent, also through a shared prerequisite")
  func sharedPrerequisite() throws {
    let drifted = try filePlan("one", over: "edited", asDiff: true)
    func plan(setting value: String) throws -> Plan {
      let id = StepID(ResourceAddress(host: Self.host, kind: "map"), "write")
      let shared = Step(
        StepID(ResourceAddress(.cluster, kind: "prerequisites", name: "1"), "wait"), title: "wait",
        host: nil, after: [id], instructions: [])
      var dependent = drifted.graph.steps[0]
      dependent.after = [shared.id]
      let edit = Change(
        address: id.address, action: .update, fields: [FieldChange("key", after: value)],
        reason: "", steps: [id])
      let write = Step(id, title: "write", on: Self.host, [.run(script: "true")])
      return Plan(
        changes: [edit] + drifted.changes, graph: try StepGraph([write, shared, dependent]))
    }
    let records = recordsAfterApplying(try plan(setting: "old"), sources: "files")
    for (value, origins) in [("old", [.host, .host]), ("new", [Change.Origin.files, nil])] {
      var next = try plan(setting: value)
      appliedState(records).assignOrigins(&next, sources: "edited", except: [])
      #expect(next.changes.map(\.origin) == origins)
    }
  }

  @Test("does not attribute a removal to the host if the files have changed")
  func removalAfterEdit() throws {
    let restart = FieldChange("process", before: "running", after: "restarted")
    var plan = try filePlan("a", shownAs: restart)
    let records = recordsAfterApplying(plan, sources: "1")
    plan.changes[0].fields.append(FieldChange("/removed", before: "present"))
    #expect(driftOrigin(plan, records, sources: "2") == "unknown")
    #expect(driftOrigin(plan, records, sources: "1") == "host")
  }

  @Test(
    "does not attribute drift to the host if a changed secret could explain it",
    arguments: [
      (FieldChange("password", before: "‹different value›", after: "‹secret a›"), "unknown"),
      (FieldChange("HTTP_PROXY", after: "‹secret a›"), "unknown"),
      (FieldChange("fingerprint", before: "12", after: "34"), "unknown"),
      (FieldChange("/file", diff: "-a: ‹another value›\n+a: ‹secret a›"), "unknown"),
      (FieldChange("/file", diff: " a: ‹secret a›\n-debug: true"), "host"),
      (FieldChange("/file", diff: "-‹current content›\n+b: c\n+a: ‹secret a›"), "unknown"),
      (FieldChange("/file", diff: "-b: d\n-a: ‹redacted›\n+b: c\n+a: ‹secret a›"), "host"),
      (FieldChange("/file", diff: "+a: ‹secret a›"), "host"),
      (FieldChange("mode", before: "644 root", after: "600 root"), "host"),
    ])
  func rotatedSecret(field: FieldChange, expected: String) throws {
    let plan = try filePlan("a: \(secret: SecretName("a"))", shownAs: field)
    let records = recordsAfterApplying(plan, sources: "files")
    #expect(driftOrigin(plan, records, sources: "files") == expected)
    #expect(driftOrigin(plan, records, sources: "edited") == expected)
  }

  @Test(
    "does not mistake changes from a different helix-infra build for drift on the host",
    arguments: [true, false], ["1234", nil] as [String?])
  func newerVersion(asDiff: Bool, recordedBuild: String?) throws {
    var records = recordsAfterApplying(
      try filePlan("one", over: "", asDiff: asDiff), sources: "files")
    records[Self.host]?[AppliedState.buildKey] = recordedBuild
    let newer = try filePlan("two", over: "one", asDiff: asDiff)
    #expect(driftOrigin(newer, records, sources: "files") == "unknown")
    #expect(driftOrigin(newer, records, sources: "edited files") == "files")
    for sources in ["files", "edited files"] {
      let edited = try filePlan("one", over: "edited", asDiff: asDiff)
      #expect(driftOrigin(edited, records, sources: sources) == "host")
    }
  }

  @Test(
    "drift in an unrecorded resource is attributed to the host only if helix-infra is unchanged"
  )
  func noRecord() throws {
    let added = try filePlan("one", over: "", asDiff: true)
    let earlier: Records = [Self.host: ["sources": "files"]]
    #expect(driftOrigin(added, earlier, sources: "files") == "unknown")
    let records = recordsAfterApplying(
      try fixturePlan("nothing-to-do"), to: earlier, sources: "files")
    #expect(records[Self.host]?[AppliedState.buildKey].flatMap { Int($0) } != nil)
    #expect(driftOrigin(added, records, sources: "files") == "host")
  }

  @Test("does not report a missing local kubeconfig as drift on the host")
  func kubeconfig() throws {
    var plan = try fixturePlan("fresh-three-servers-four-agents")
    let records = recordsAfterApplying(plan, sources: "files")
    appliedState(records).assignOrigins(
      &plan, sources: "files", except: Catalogue.all.selfDriftingTypes)
    let change = try #require(plan.pendingChanges.first { $0.address == .kubeconfig })
    #expect(change.origin == nil)
  }

  @Test("after a restore, the origin of drift is unknown until the next run")
  func afterRestore() throws {
    let created = try filePlan("one", over: "", asDiff: true)
    let edited = try filePlan("one", over: "edited", asDiff: true)
    let restored = appliedState(recordsAfterApplying(created, sources: "files"))
      .intentionalDriftRecords
    #expect(driftOrigin(edited, restored, sources: "files") == "unknown")
    // Pass no source digest, like a key rotation or an apply of a single playbook.
    let repaired = recordsAfterApplying(
      try fixturePlan("nothing-to-do"), to: restored, sources: nil)
    #expect(driftOrigin(edited, repaired, sources: "edited files") == "host")
  }
}
