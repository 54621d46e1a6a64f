import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("local volumes on pool machines")
struct PoolVolumeTests {
  /// Plans a pool in which the machine burst-1 stores the data of a PVC.
  ///
  /// `machines` lists the template that each machine was created from, starting with burst-1.
  private func plan(
    _ machines: [String], _ lines: String..., isUnattended: Bool = false, uptime: Int = 86_400,
    volumes: String = ListedVolume.answer([ListedVolume("shop/db", on: "burst-1", backupAge: 600)])
  ) throws -> Plan {
    let nodes = zip(1..., machines).flatMap { number, template in
      [
        "machine \(number) burst-\(number) 600 \(template)",
        "node burst-\(number) ready pool=burst provider=linode://\(number)",
      ]
    }
    let base = ["endpoint 192.0.2.10", "server master-1 server"]
    let cluster = try K3sCaseCluster((base + lines + nodes).joined(separator: "\n"))
    let state =
      try "started \(1_700_000_000 - uptime)\n" + K3sScenario.profile("server", "k3s-state")
    let answers = ["k3s-volumes": volumes, "k3s-state": state]
    let observation = try cluster.observation { answers[$1.rawValue] }
    return try planCluster(cluster, observation, isUnattended: isUnattended)
  }

  private func machineSteps(_ plan: Plan) -> [String] {
    plan.graph.steps.map(\.title).filter { $0.hasPrefix("create ") || $0.hasPrefix("remove ") }
  }

  private func claimNotes(_ plan: Plan) -> [String?] {
    plan.pendingChanges.flatMap(\.fields).filter { $0.name == "claim shop/db" }.map(\.note)
  }

  private let deleted = "its data on burst-1 is deleted; newest backup 10 min ago"

  @Test("an interactively approved plan replaces machines that store PVC data, and lists the PVCs")
  func approvedReplacement() throws {
    let plan = try plan(["old", "old"], "pool burst 1 5")
    #expect(
      machineSteps(plan) == [
        "create burst-3", "remove burst-2", "create burst-4", "remove burst-1",
      ])
    #expect(claimNotes(plan) == [deleted])
    #expect(
      try plan.runs(
        "linode/pool-with-volumes:burst#size", after: "linode/pool:burst#remove-burst-2"))
  }

  @Test(
    "--auto-approve defers replacing a machine that stores PVC data, and creates no new machine for it"
  )
  func unattendedReplacement() throws {
    let first = try plan(["old", "old"], "pool burst 1 5", isUnattended: true)
    #expect(machineSteps(first) == ["create burst-3", "remove burst-2"])
    let second = try plan(["old", "current"], "pool burst 1 5", isUnattended: true)
    #expect(machineSteps(second).isEmpty)
    let change = try #require(second.changes.first { $0.address.kind == "pool-with-volumes" })
    guard case .deferred(let reason) = change.status else { throw Diagnostic("not deferred") }
    #expect(reason.summary == "the change deletes the data of claim shop/db")
  }

  @Test("--auto-approve replaces no machines if the volumes cannot be listed")
  func unknownVolumes() throws {
    #expect(
      machineSteps(try plan(["old"], "pool burst 1 1", isUnattended: true, volumes: "")).isEmpty)
    let plan = try plan(["old"], "pool burst 1 1", volumes: "")
    #expect(machineSteps(plan) == ["create burst-2", "remove burst-1"])
    #expect(
      plan.pendingChanges.flatMap(\.fields).contains { $0.note?.hasPrefix("unknown") == true })
  }

  @Test("scaling a pool down prefers to keep the machines that store PVC data")
  func shrinking() throws {
    let volumes = ListedVolume.answer([ListedVolume("shop/db", on: "burst-2")])
    let plan = try plan(["current", "current"], "pool burst 1 1", volumes: volumes)
    #expect(machineSteps(plan) == ["remove burst-1"])
  }

  @Test(
    "scaling to zero, lowering the maximum or removing a pool lists the affected PVCs, and needs consent",
    arguments: [
      "pool burst 0 1\nscale burst 0", "pool burst 0 0", "pool other 0 0",
    ])
  func otherDeletions(lines: String) throws {
    let reviewed = try plan(["current"], lines)
    #expect(claimNotes(reviewed) == [deleted] && machineSteps(reviewed) == ["remove burst-1"])
    let unattended = try plan(["current"], lines, isUnattended: true)
    #expect(machineSteps(unattended).isEmpty)
    #expect(unattended.lossesWithoutConsent == [DataLoss(of: "claim shop/db", .deleted)])
    let unlisted = try plan(["current"], lines, isUnattended: true, volumes: "")
    #expect(machineSteps(unlisted).isEmpty && unlisted.lossesWithoutConsent == [.unlistedVolumes])
  }

  @Test("deletes a machine with PVC data and no node only after an interactive approval")
  func machineWithoutNode() throws {
    let pool = "pool burst 1 1\nmachine 1 burst-1 9000\nmachine 2 burst-2 9000"
    let unattended = try plan([], pool, isUnattended: true)
    #expect(machineSteps(unattended) == ["create burst-3", "remove burst-2"])
    let unlisted = try plan([], pool, isUnattended: true, volumes: "")
    #expect(machineSteps(unlisted) == ["create burst-3"])
    let approved = try plan([], pool)
    #expect(machineSteps(approved) == ["create burst-3", "remove burst-2", "remove burst-1"])
    #expect(claimNotes(approved) == [deleted])
  }

  @Test("--auto-approve keeps a machine without a node if a restore may have dropped its volumes")
  func machineOlderThanRestore() throws {
    let pool = "pool burst 0 1\nmachine 2 burst-2 9000\nmachine 3 burst-3 2000"
    #expect(
      machineSteps(try plan([], pool, isUnattended: true, uptime: 3000)) == ["remove burst-3"])
    let approved = try plan([], pool, uptime: 3000)
    #expect(machineSteps(approved) == ["remove burst-3", "remove burst-2"])
    #expect(
      approved.losses.map(\.subject) == [
        "the volumes of burst-2, which a restored cluster does not list"
      ])
  }

  @Test("--auto-approve keeps a recent machine whose node a restore may have dropped")
  func recentMachineOlderThanRestore() throws {
    let pool = "pool burst 0 1\nmachine 2 burst-2 600 old"
    #expect(machineSteps(try plan([], pool, isUnattended: true, uptime: 400)).isEmpty)
    #expect(machineSteps(try plan([], pool, uptime: 400)) == ["create burst-1", "remove burst-2"])
  }

  @Test(
    "a failover to EC2 powers off the machines that may have volumes",
    arguments: [
      (ListedVolume.answer([ListedVolume("shop/db", on: "burst-1")]), "delete"),
      (
        ListedVolume.answer([
          ListedVolume("shop/db", on: "burst-1", [.phase: "Released", .reclaimPolicy: "Retain"])
        ]), "delete"
      ),
      (
        ListedVolume.answer([ListedVolume("shop/db", on: nil, [.driver: "driver.longhorn.io"])]),
        "power off"
      ),
      ("", "power off"),
    ] as [(String, String)])
  func failover(volumes: String, secondAction: String) throws {
    let plan = try plan(
      ["current", "current"], "pool burst 1 3", "machine 3 burst-3 9000 offline",
      "delete-pool-machines burst-1 burst-2 burst-3", isUnattended: true, volumes: volumes)
    #expect(
      Set(plan.graph.steps.map(\.title).filter { $0.contains("Linode instance") })
        == ["power off Linode instance burst-1", "\(secondAction) Linode instance burst-2"])
    #expect(fixtureText(of: plan).contains("still billed: burst-1, burst-"))
    #expect(fixtureText(of: plan).contains(volumes.isEmpty ? "volumes" : "claim shop/db"))
  }

  @Test(
    "keeps a drained machine that has received a volume since the plan",
    arguments: [
      ("db", "burst-1", "", true), ("new", "burst-10", "", true), ("new", "burst-1", "Pod", true),
      ("new", "burst-1", "StatefulSet", false),
    ])
  func newVolume(claim: String, node: String, owner: String, isDeleted: Bool) throws {
    let steps = try plan(["current"], "pool burst 0 0").graph.steps
    let scripts = steps.flatMap(\.instructions).compactMap { instruction -> String? in
      if case .run(let script) = instruction { script } else { nil }
    }
    let check = try #require(scripts.firstIndex { $0.contains("has no new volume") })
    #expect(scripts[check + 1].contains("delete node"))
    let kubectl = try FakeKubectl()
    try kubectl.answer(
      "get",
      "PersistentVolumeClaim|shop|\(claim)|\(owner)|Bound|/| \n"
        + "PersistentVolume||pv-\(claim)||Bound|shop/\(claim)|\(node) \n")
    let result = try kubectl.perform(scripts[check])
    #expect((result.status == 0) == isDeleted, "\(result.all)")
    #expect(result.errors.contains("shop/new") != isDeleted)
  }
}
