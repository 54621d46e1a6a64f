import Foundation
@testable import HelixK3sOps
import HelixModel
import HelixPlan
@testable import HelixRun
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("final status messages of rotations, upgrades and recoveries")
struct RunGoalTests {
  /// Plans a fixture with `line` appended to its cluster.txt.
  ///
  /// `answers` overrides fact output on every host.
  private func planFixture(
    _ name: String, adding line: String = "", answers: [String: String] = [:]
  ) throws -> Plan {
    let folder = try K3sCase.named(name).folder
    let text = try String(contentsOf: folder.appending(path: "cluster.txt"), encoding: .utf8)
    let cluster = try K3sCaseCluster(text + "\n" + line)
    let observation = try cluster.observation { host, fact in
      let file = folder.appending(path: "facts/\(host)/\(fact).txt")
      return answers[fact.rawValue] ?? (try? String(contentsOf: file, encoding: .utf8))
    }
    return try planCluster(cluster, observation)
  }

  /// Simulates a run and returns its final status messages.
  ///
  /// The run stops before the first step matching `isStop`.
  private func goalMessages(
    _ plan: Plan, stoppedAt isStop: (StepID) -> Bool = { _ in false }
  ) -> String {
    let steps = plan.graph.steps
    let stop = steps.firstIndex { isStop($0.id) } ?? steps.count
    let ends = steps.enumerated().map {
      RunSummary.StepResult(
        step: $1.id, title: "", host: $1.host, outcome: $0 < stop ? .done : .notStarted)
    }
    let outcome = RunOutcome(
      plan: plan, summary: ends.isEmpty ? nil : RunSummary(stepResults: ends, seconds: 1))
    return plan.notes.goals.flatMap { goal in
      [outcome.resultMessage(for: goal), outcome.isReached(goal) ? goal.nextAction?.text : nil]
        .compactMap(\.self)
    }.joined(separator: " ")
  }

  @Test(
    "reports a rotation as complete, not started or incomplete",
    arguments: [
      ("token-changes", "The token was rotated.", "The token was not rotated."),
      ("rotate-ca", "The CA was rotated.", "The CA was not rotated."),
      (
        "rotate-certificates", "The certificates were rotated.",
        "The certificates were not rotated."
      ),
      (
        "rotate-secrets-key", "Stage 1 of 3 of the key rotation is complete.",
        "The Secrets encryption key was not rotated."
      ),
    ])
  func rotation(name: String, complete: String, notStarted: String) throws {
    let plan = try planFixture(name)
    #expect(goalMessages(plan) == complete)
    #expect(goalMessages(plan) { _ in true } == notStarted)
    let halfway = goalMessages(plan) { "\($0.address)" == "master-3/k3s-service" }
    #expect(halfway.hasSuffix(" is incomplete."), "\(halfway)")
  }

  @Test(
    "a resumed rotation is never reported as not started",
    arguments: [
      "rotate-ca-interrupted", "rotate-certificates-interrupted", "rotate-secrets-key-interrupted",
    ])
  func resumedRotation(name: String) throws {
    let stopped = goalMessages(try planFixture(name)) { _ in true }
    #expect(stopped.hasSuffix(" is incomplete."), "\(stopped)")
  }

  @Test("a resumed CA rotation is not reported as a new rotation")
  func resumedCARotation() throws {
    #expect(
      goalMessages(try planFixture("rotate-ca-interrupted"))
        == "The CA rotation that an earlier run started is complete.")
  }

  @Test("`token rotate` accepts an unchanged token only after a recent or interrupted rotation")
  func sameToken() throws {
    let same = try planFixture("nothing-to-do", adding: "rotate token")
    #expect(same.notes.goals.map(\.isFailure) == [true])
    #expect(goalMessages(same).hasPrefix("The token was not rotated: its secret has no new value."))

    let repeated = try planFixture(
      "nothing-to-do", adding: "rotate token", answers: ["k3s-token-rotated": "recent\n"])
    #expect(repeated.notes.goals.map(\.isFailure) == [false])
    #expect(goalMessages(repeated).hasPrefix("The token was not rotated again"))

    let resumed = try planFixture("token-change-interrupted", adding: "rotate token")
    #expect(resumed.notes.goals.map(\.isFailure) == [false])
    #expect(goalMessages(resumed).hasSuffix("which the cluster already had before this run."))
  }

  @Test(
    "a token counts as recently rotated only if a rotation wrote it within the last hour",
    arguments: [(nil, 60, false), (120, 60, true), (60, 120, false), (7200, 60, false)]
      as [(Int?, Int, Bool)])
  func recentToken(keptAge: Int?, tokenAge: Int, isRecent: Bool) throws {
    let host = try ShellHost()
    for (path, age) in [(K3sPaths.tokenHistory, keptAge), (K3sPaths.token, tokenAge)] {
      guard let age else { continue }
      let relative = String(path.dropFirst())
      try host.write("token\n", to: relative)
      try FileManager.default.setAttributes(
        [.modificationDate: Date(timeIntervalSinceNow: -Double(age))],
        ofItemAtPath: host.path(relative))
    }
    let result = try host.run(.run(script: TokenRotation.recentlyRotatedFact.request.command))
    #expect(result.output == (isRecent ? "recent\n" : ""), "\(result.output)")
  }

  @Test("a rotation with nothing to change reports the reason")
  func rotationWithoutChanges() throws {
    #expect(
      goalMessages(try planFixture("rotate-secrets-key-done"))
        == "The Secrets encryption key was rotated."
    )
    #expect(
      goalMessages(try planFixture("rotate-ca-just-done")).hasPrefix("The CA was not rotated again")
    )
    let recent = try planFixture(
      "rotate-certificates", answers: ["k3s-certificates-rotated": "recent\n"])
    #expect(goalMessages(recent).hasPrefix("The certificates were not rotated again"))
  }

  @Test("an upgrade over SSH reports its progress through intermediate versions")
  func sshUpgradeProgress() throws {
    let first = try planFixture("multi-hop-upgrade")
    #expect(
      goalMessages(first)
        == "Upgraded to v1.30.8+k3s1 (hop 1 of 2). To upgrade to v1.31.4+k3s1, run the same command again"
    )
    #expect(
      goalMessages(first) { "\($0.address)" == "worker-1/k3s-service" }
        == "The upgrade to v1.30.8+k3s1 (hop 1 of 2) is incomplete.")
    #expect(
      goalMessages(try planFixture("multi-hop-upgrade-last-hop")) == "Upgraded to v1.31.4+k3s1.")
    #expect(
      goalMessages(try planFixture("multi-hop-upgrade-agent-behind")).hasSuffix(" is incomplete."))
    #expect(
      goalMessages(try planFixture("multi-hop-upgrade", adding: "limit master-1 master-2 master-3"))
        .hasSuffix(" is incomplete."))
  }

  @Test(
    "a controller upgrade reports its progress through intermediate versions",
    arguments: [
      (
        "multi-hop-first-hop",
        "Upgraded to v1.29.15+k3s1 (hop 1 of 2). To upgrade to v1.30.14+k3s2, run the same command again"
      ),
      ("multi-hop-agent-offline", "The upgrade to v1.29.15+k3s1 (hop 1 of 2) is incomplete."),
    ])
  func controllerUpgradeProgress(name: String, expected: String) throws {
    let fixture = try UpgradeCase(
      folder: fixtureDirectory(of: "HelixUpgradeControllerTests").appending(
        path: "system-upgrade/\(name)"))
    let plan = try Planner.plan(
      fixture.desired(), observation: fixture.observation(), fingerprints: PlainFingerprints())
    #expect(goalMessages(plan) == expected)
  }

  @Test("the last line of apply --lost states whether it restored quorum or removed the server")
  func lostServers() throws {
    let recovery = try planFixture("lost-half-of-the-servers")
    let restored = goalMessages(recovery)
    #expect(restored.hasPrefix("Quorum is restored on master-"), "\(restored)")
    #expect(
      restored.hasSuffix(": helix-infra apply --lost master-1 --lost master-4"), "\(restored)")
    #expect(
      goalMessages(recovery) { $0.name == "reset" } == "The recovery of quorum did not complete.")
    #expect(
      goalMessages(try planFixture("lost-server"))
        == "Removed master-2 from the cluster. Before the next apply, remove or replace master-2 in"
        + " the inventory.")
    #expect(
      goalMessages(try planFixture("lost-server", adding: "node master-2 gone"))
        == "The cluster no longer has master-2. Before the next apply, remove or replace master-2 in"
        + " the inventory.")
  }

  @Test("an ordinary apply has no final status message")
  func applyWithoutGoal() throws {
    #expect(try planFixture("config-change-rolling-restart").notes.goals.isEmpty)
  }
}
