import HelixModel
import HelixPlan
import HelixSecrets
import Testing

@testable import HelixApp

@Suite("staleness checks of a saved plan")
struct SavedPlanTests {
  private static let address = ResourceAddress(host: "master-1", kind: "file", name: "/etc/motd")

  private func plan(
    writing text: String?, follows: [StepID] = [], alongside others: [Step] = []
  ) throws -> Plan {
    guard let text else {
      return Plan(
        changes: [Change(address: Self.address, action: .none, reason: "the same")], graph: .empty)
    }
    let step = Step(
      StepID(Self.address, "write"), title: "write", host: "master-1", follows: follows,
      instructions: [.write(FileWrite(path: "/etc/motd", content: TemplateText(text)))])
    return Plan(
      changes: [
        Change(address: Self.address, action: .update, reason: "it differs", steps: [step.id])
      ], graph: try StepGraph(others + [step]))
  }

  private func savedPlan(_ plan: Plan) -> SavedPlan {
    SavedPlan(
      request: PlanRequest(inventory: "inventory", playbooks: []), sources: ["a": "1"], hosts: [],
      plan: plan, key: fingerprinter("a"))
  }

  private func fingerprinter(_ digit: Character) -> KeyedFingerprinter {
    KeyedFingerprinter(
      key: SecretValue(Array(String(repeating: digit, count: 64).utf8)),
      secrets: FolderSecretStore(folder: "secrets"))
  }

  @Test("a saved plan stays valid if only the order of its steps has changed")
  func identicalChange() throws {
    let other = Step(
      StepID(ResourceAddress(host: "master-2", kind: "swap"), "off"), title: "off",
      host: "master-2",
      instructions: [])
    let now = try plan(writing: "hello", follows: [other.id], alongside: [other])
    #expect(savedPlan(try plan(writing: "hello")).differingChanges(now: now) == [])
  }

  @Test(
    "the refusal of a stale plan names another version that wrote it",
    arguments: [true, false])
  func otherVersion(isOlder: Bool) throws {
    var saved = savedPlan(try plan(writing: "hello"))
    if isOlder { saved.writtenBy = nil }
    try saved.refuseDifferingChanges(now: plan(writing: "hello"), key: fingerprinter("a"))
    let failure = #expect(throws: Failure.self) {
      try saved.refuseDifferingChanges(now: plan(writing: "other"), key: fingerprinter("a"))
    }
    #expect(
      failure?.diagnostics.last?.summary.hasPrefix("another version of helix-infra")
        == isOlder)
  }

  @Test("a saved step with another rollback, quorum cost or dependency is stale", arguments: 0..<3)
  func unverifiedFields(field: Int) throws {
    let first = Step(StepID(Self.address, "first"), title: "", host: "master-1", instructions: [])
    let now = try plan(writing: "hello", follows: [first.id], alongside: [first])
    var (edited, steps) = (now, now.graph.steps)
    switch field {
    case 0: steps[1].undo = [.run(script: "id")]
    case 1: steps[1].quorumCost = .voter("master-1")
    default: steps[1].follows = []
    }
    edited.graph = try StepGraph(steps)
    #expect(savedPlan(edited).differingChanges(now: now) == [Self.address])
  }

  @Test("a saved step is compared by what its shared prerequisite stands for")
  func sharedPrerequisites() throws {
    let maps = ["a", "b"].map {
      Step(StepID(Self.address, $0), title: "", host: "master-1", instructions: [])
    }
    func plan(number: Int, standingFor count: Int) throws -> Plan {
      let shared = Step(
        StepID(ResourceAddress(.cluster, kind: "prerequisites", name: "\(number)"), "wait"),
        title: "", host: nil, after: maps.prefix(count).map(\.id), instructions: [])
      let last = Step(
        StepID(Self.address, "last"), title: "", host: "master-1", after: [shared.id],
        instructions: [])
      return Plan(changes: [], graph: try StepGraph(maps + [shared, last]))
    }
    let saved = savedPlan(try plan(number: 1, standingFor: 1))
    #expect(saved.differingChanges(now: try plan(number: 2, standingFor: 1)) == [])
    #expect(saved.differingChanges(now: try plan(number: 2, standingFor: 2)) == [Self.address])
  }

  @Test("a stale plan names the field of an object that has changed")
  func changedField() throws {
    func plan(replicas: String, digest: String) -> Plan {
      var change = Change(
        address: Self.address, action: .update,
        fields: [FieldChange("spec.replicas", before: replicas, after: "3")], reason: "")
      change.usedFacts = [UsedFact(host: "master-1", fact: "object", summary: digest)]
      return Plan(changes: [change], graph: .empty)
    }
    let changed = savedPlan(plan(replicas: "1", digest: "1983d50d26d90648"))
      .changedFacts(now: plan(replicas: "2", digest: "83769a70c8aeb5be"))
    #expect(
      changed.map(\.diagnostic.summary) == [
        #"saved plan is stale: spec.replicas changed from "1" to "2""#
      ])
  }

  @Test("a saved plan approves only the losses that it showed")
  func newLoss() throws {
    let safe = try plan(writing: "hello")
    var change = safe.changes[0]
    change.losses = [DataLoss(of: "claim shop/db", .deleted)]
    let lossy = Plan(changes: [change], graph: safe.graph)
    #expect(savedPlan(safe).differingChanges(now: lossy) == [Self.address])
    #expect(savedPlan(lossy).differingChanges(now: lossy) == [])
    #expect(savedPlan(lossy).differingChanges(now: safe) == [])
  }

  @Test(
    "a saved plan gets the current advice, and is stale only if its work differs",
    arguments: ["true", "false"])
  func rewordedAdvice(script: String) throws {
    func plan(_ script: String, _ remedy: Remedy) throws -> Plan {
      let wait = Wait("ready", script: script, timeout: 1).showingOutput(remedy: remedy)
      let step = Step(StepID(Self.address, "wait"), title: "", on: "master-1", [.wait(wait)])
      let change = Change(address: Self.address, action: .update, reason: "", steps: [step.id])
      return Plan(changes: [change], graph: try StepGraph([step]))
    }
    let now = try plan(script, "run \(.resume)")
    let saved = try savedPlan(plan("true", "run apply again")).withAdvice(of: now)
    #expect(saved.differingChanges(now: now) == (script == "true" ? [] : [Self.address]))
    guard case .wait(let wait)? = saved.plan.graph.steps.first?.instructions.first else {
      throw Diagnostic("no wait")
    }
    #expect(wait.remedy?.commands == (script == "true" ? [.resume] : []))
  }

  @Test(
    "reports a saved change that differs from the current plan or is already applied",
    arguments: ["bye", nil])
  func differingChange(_ text: String?) throws {
    let now = try plan(writing: text)
    #expect(savedPlan(try plan(writing: "hello")).differingChanges(now: now) == [Self.address])
  }

  @Test(
    "reports the first changed line of a multi-line fact",
    arguments: [
      ("a\nb\nc", "a\nx\nc", "file:/a, line 2, changed from \"b\""),
      ("a\n", "b", "file:/a, line 1, changed from \"a\""),
      ("a", "a\nb", "file:/a, line 2, changed from (absent)"),
      ("a", "b", "file:/a changed from \"a\""),
    ])
  func changedLine(before: String, now: String, prefix: String) {
    let fact = ChangedFact(
      host: "master-1", fact: FactID("file:/a"), address: Self.address, before: before, now: now)
    #expect(
      fact.diagnostic.summary.hasPrefix("saved plan is stale: \(prefix)"),
      "\(fact.diagnostic.summary)")
  }

  @Test("reports a different fingerprint key as a key mismatch, not as a changed file")
  func otherKey() throws {
    var saved = savedPlan(try plan(writing: "hello"))
    #expect(saved.changedSources(now: ["a": "1"]) == [])
    #expect(saved.keyMismatchError(now: fingerprinter("a")) == nil)
    #expect(
      saved.keyMismatchError(now: fingerprinter("b"))?.remedy?.text.contains(
        "HELIX_FINGERPRINT_KEY_FILE") == true)
    // Older saved plans have no identifier of the fingerprint key.
    saved.sources = ["a": "1"]
    #expect(saved.keyMismatchError(now: fingerprinter("b")) == nil)
  }
}
