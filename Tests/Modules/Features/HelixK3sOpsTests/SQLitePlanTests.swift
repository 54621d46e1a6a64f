import Foundation
import HelixCluster
import HelixK3sOps
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("plans for a single server with SQLite")
struct SQLitePlanTests {
  private static let snapshot = "on-demand-master-1-1700000000.sqlite.tar"

  private static func hostStateOutput() throws -> String {
    try K3sScenario.profile("server", "k3s-state").replacing("etcd healthy", with: "etcd absent")
      .replacing("datastore etcd", with: "datastore sqlite")
  }

  private func scenario(_ lines: String...) throws -> K3sScenario {
    var scenario = try K3sScenario(
      (["server master-1 server", "node master-1 ready"] + lines).joined(separator: "\n"))
    scenario.answers["master-1/k3s-state"] = try Self.hostStateOutput()
    scenario.answers["master-1/etcd-metrics"] = "asked\n"
    try scenario.setConfigFile(
      of: "master-1", to: "node-name: master-1\ntoken-file: /etc/rancher/k3s/token\n")
    return scenario
  }

  @Test("does not add node-ip, but updates an existing outdated node-ip")
  func updatesOnlyExistingNodeIP() throws {
    var scenario = try scenario("config debug true")
    #expect(try #require(try scenario.writtenConfig(on: "master-1"))["node-ip"] == nil)
    try scenario.setConfig(of: "master-1", adding: "node-ip: 198.51.100.7")
    #expect(try scenario.plan().refusals == [])
    #expect(try scenario.writtenConfig(on: "master-1")?["node-ip"]?.joinedText == "192.0.2.11")
  }

  @Test("refuses a snapshot whose restart would start an older binary than the Node reports")
  func snapshotWithOlderBinary() throws {
    var scenario = try scenario("reset backups")
    scenario.answers["master-1/k3s-binary"] = "sha256 other\nversion v1.28.5+k3s1\n"
    #expect(try scenario.plan().refusals.contains { $0.summary.contains("but its Node reports") })
  }

  private func scripts(of plan: Plan) -> String {
    plan.graph.steps.flatMap(\.instructions).compactMap(\.script).joined(separator: "\n")
  }

  /// Returns the user-visible lines that mention etcd, including wait conditions.
  private func linesMentioningEtcd(in plan: Plan) -> [String] {
    let conditions = plan.graph.steps.flatMap(\.instructions).compactMap { instruction in
      if case .wait(let wait) = instruction { wait.condition } else { nil }
    }
    let lines = fixtureText(of: plan).split(separator: "\n").map(String.init) + conditions
    return lines.filter { $0.contains("etcd") || $0.contains("voting") }
  }

  @Test("upgrading a stopped agent keeps the previous binary as k3s.prev")
  func stoppedAgent() throws {
    let fixture = try K3sCase.named("sqlite-upgrade")
    var observation = try fixture.observation()
    guard case .answered(var answers)? = observation.hosts["worker-1"] else {
      throw Diagnostic("worker-1 has no answers")
    }
    let state = try #require(answers["k3s-state"]).output
    answers["k3s-state"] = FactAnswer(
      status: 0, output: state.replacing("k3s-agent active", with: "k3s-agent inactive"))
    observation.hosts["worker-1"] = .answered(answers)
    let instructions = try planCluster(fixture.cluster, observation).graph.steps.flatMap(
      \.instructions)
    let kept = instructions.compactMap { instruction -> String? in
      if case .install(let install) = instruction { install.keepingPreviousAt } else { nil }
    }
    #expect(kept == ["/usr/local/bin/k3s.prev"])
  }

  @Test("a SQLite upgrade has no etcd steps and can be rolled back")
  func upgrade() throws {
    let fixture = try K3sCase.named("sqlite-upgrade")
    let plan = try planCluster(fixture.cluster, fixture.observation())
    #expect(plan.refusals.isEmpty && plan.restartedHosts == ["master-1", "worker-1"])
    #expect(linesMentioningEtcd(in: plan) == [])
    #expect(plan.warnings.contains { $0.summary.contains("removes APIs") })
    let restart = plan.graph.steps.first { $0.id.name == "restart" && $0.host == "master-1" }
    let lines = try #require(restart?.instructions.first?.script).split(separator: "\n")
    #expect(lines.contains("can_roll_back=\(shellQuoted("true"))"))
    #expect(lines.contains("restores_data=\(shellQuoted("always"))"))
    #expect(
      lines.contains { $0.hasPrefix("snapshot_prefix=") && $0.contains("before-v1.34.13-k3s1-") })
  }

  @Test("the suggested upgrade path omits versions required only for etcd")
  func skippedMinorVersion() throws {
    let refusals = try scenario("runs v1.33.5+k3s1", "version v1.35.10+k3s1").plan().refusals
    #expect(refusals.first?.remedy?.text.contains("through: [v1.34.13+k3s1]") == true)
  }

  @Test("the upgrade controller upgrades the server only after a snapshot is saved")
  func controllerUpgradeSavesSnapshot() throws {
    let folder = fixtureDirectory(of: "HelixUpgradeControllerTests").appending(
      path: "system-upgrade/sqlite")
    let fixture = try UpgradeCase(folder: folder)
    let plan = try Planner.plan(
      fixture.desired(), observation: fixture.observation(), fingerprints: PlainFingerprints())
    #expect(plan.refusals.isEmpty)
    #expect(linesMentioningEtcd(in: plan) == [])
    #expect(plan.graph.steps.first?.title == "save a SQLite snapshot on master-1")
    #expect(plan.changes.contains { $0.disruption?.hasPrefix("stops k3s on master-1") == true })
  }

  @Test(
    "the plan warns that saving a snapshot briefly stops the API",
    arguments: [true, false])
  func save(isReset: Bool) throws {
    var scenario = try scenario("reset backups")
    if !isReset { scenario.cluster.operation = SaveSnapshot(name: "a", copyDirectory: "backups") }
    let plan = try scenario.plan()
    let save = try #require(plan.changes.first { $0.address.kind == "snapshot" })
    #expect(save.disruption?.contains("the API is briefly unavailable") == true)
    #expect(plan.graph.steps.contains { $0.title == "download the snapshot to backups" })
    #expect(linesMentioningEtcd(in: plan) == [])
  }

  @Test("a restore does not reset etcd")
  func restore() throws {
    let plan = try scenario("restore backups/\(Self.snapshot) 0123").plan()
    #expect(
      plan.graph.steps.map(\.id.name) == [
        "check", "reset", "start", "forget", "read-restore", "containers-master-1",
      ])
    #expect(!scripts(of: plan).contains("--cluster-reset"))
    #expect(linesMentioningEtcd(in: plan) == [])
  }

  @Test("refuses to restore a SQLite snapshot onto etcd")
  func refusesRestoreOntoEtcd() throws {
    let scenario = try K3sScenario(
      "server master-1 server", "restore backups/\(Self.snapshot) 0123")
    #expect(try scenario.plan().refusals.first?.summary.hasSuffix("onto etcd") == true)
  }

  @Test(
    "refuses operations that require etcd, and names the datastore",
    arguments: ["restore backups/on-demand-master-1-1 0123", "defragment", "server master-2 fresh"])
  func requiresEtcd(_ line: String) throws {
    let refusals = try scenario(line).plan().refusals
    #expect(refusals.contains { $0.summary.contains("master-1 uses SQLite") })
  }

  @Test("refuses to save a snapshot if etcd-s3 is enabled")
  func refusesS3Upload() throws {
    var scenario = try scenario("server-config etcd-s3 true")
    scenario.cluster.operation = SaveSnapshot(name: "a", copyDirectory: nil)
    #expect(try scenario.plan().refusals.first?.summary.hasPrefix("cannot upload") == true)
  }

  @Test("the server never gets a join address, even if the inventory has another server")
  func noJoinAddress() throws {
    let scenario = try scenario("server master-2 fresh", "limit master-1", "config debug true")
    let config = try #require(try scenario.writtenConfig(on: "master-1"))
    #expect(config["server"] == nil && config["cluster-init"] == nil)
  }

  @Test("after migrating to etcd, a second server joins without restarting the first server")
  func afterMigration() throws {
    var scenario = try scenario("server master-2 fresh", "node master-1 ready voter")
    scenario.answers["master-1/k3s-state"] = nil
    let plan = try scenario.plan()
    #expect(plan.refusals.isEmpty && plan.restartedHosts.isEmpty)
    #expect(plan.graph.steps.contains { $0.title.hasPrefix("join master-2 as a server") })
  }
}
