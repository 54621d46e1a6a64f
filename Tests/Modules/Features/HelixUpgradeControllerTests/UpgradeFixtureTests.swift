import Foundation
import HelixCLI
import HelixModel
import HelixPlan
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("upgrades through the controller")
struct UpgradeFixtureTests {
  private func plan(_ fixture: UpgradeCase) throws -> Plan {
    let desired = try fixture.desired()
    var observation = try fixture.observation()
    for artifact in desired.artifacts(observation, fingerprints: PlainFingerprints()) {
      observation.checksums[artifact] = "sha256-of-\(artifact.release)"
    }
    let plan = try Planner.plan(
      desired, observation: observation, fingerprints: PlainFingerprints())
    // The k3s role's changes are omitted, because they have their own fixtures.
    return Plan(
      changes: plan.changes.filter { !$0.address.kind.hasPrefix("k3s-") },
      graph: try StepGraph(
        plan.graph.steps.filter { !$0.id.address.kind.hasPrefix("k3s-") }.map { step in
          var step = step
          step.after.removeAll { $0.address.kind.hasPrefix("k3s-") }
          step.follows.removeAll { $0.address.kind.hasPrefix("k3s-") }
          return step
        }), warnings: plan.warnings)
  }

  @Test("each fixture produces its recorded plan", arguments: UpgradeCase.all)
  func recordedPlan(_ fixture: UpgradeCase) throws {
    let plan = try plan(fixture)
    let isUnchanged = plan.changes.allSatisfy { $0.action == .none && $0.status == .planned }
    let filtered = Plan(
      changes: plan.changes.filter { $0.address.kind != "object" || $0.action != .none },
      graph: plan.graph, warnings: plan.warnings)
    let text = goldenText(of: filtered) + (isUnchanged ? "no changes\n" : "")
    try expectGoldenFiles(of: plan, text: text, in: fixture.folder)
  }

  @Test("the plan begins with the versions, the number of nodes and the snapshot")
  func summary() throws {
    let fixture = try #require(
      UpgradeCase.all.first { $0.folder.lastPathComponent == "patch-upgrade" })
    #expect(
      PlanText().render(try plan(fixture), hostCount: 5).split(separator: "\n").prefix(2) == [
        "Upgrade the cluster from v1.29.1+k3s2 to v1.29.15+k3s1: 3 servers, then 2 agents.",
        "The run first saves the snapshot before-v1.29.15-k3s1-… on master-1, with a copy on master-3.",
      ])
  }

  @Test("each fixture produces its recorded status", arguments: UpgradeCase.all)
  func recordedStatus(_ fixture: UpgradeCase) throws {
    let file = fixture.folder.appending(path: "status.txt")
    guard case .answered(let status) = try fixture.status() else {
      return try expectRecorded("no server answered\n", at: file)
    }
    let rows = status.nodes.map { row in
      [
        row.node, row.from, row.to ?? "-", row.isReady ? "ready" : "not ready",
        row.cordoned ?? "-", row.mark, row.job ?? "-", row.reason ?? "-",
      ].joined(separator: " | ")
    }
    let problems = status.problems.map { "\($0.severity.rawValue): " + fixtureText(of: [$0]) }
    try expectRecorded(
      (["\(status.state.rawValue), \(status.hop) of \(status.wanted)"] + rows + problems)
        .joined(separator: "\n") + "\n", at: file)
  }

  @Test("every script of every plan is POSIX sh")
  func scriptsParse() throws {
    let scripts = try UpgradeCase.all.flatMap { fixture in
      try plan(fixture).graph.steps.flatMap(\.instructions).compactMap(\.script)
    }
    let facts = UpgradeStatus.requests.map(\.command) + [UpgradeDiagnosis.diagnosis.script]
    #expect(try syntaxErrors(scripts + facts) == "")
  }

  @Test("the same facts produce a byte-identical plan", arguments: sampled(UpgradeCase.all))
  func deterministicPlan(_ fixture: UpgradeCase) throws {
    #expect(try sortedJSON(plan(fixture)) == sortedJSON(plan(fixture)))
  }

  @Test("finds the fixtures")
  func findsFixtures() throws {
    #expect(UpgradeCase.all.count >= 15)
    let names = try FileManager.default.contentsOfDirectory(
      atPath: fixtureDirectory(of: "HelixUpgradeControllerTests").appending(path: "system-upgrade")
        .path)
    #expect(UpgradeCase.all.map(\.name) == names.sorted(), "every fixture loads")
  }
}
