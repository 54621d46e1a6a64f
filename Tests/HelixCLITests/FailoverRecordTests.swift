import Foundation
import HelixModel
import HelixPlan
import HelixRun
import TestSupport
import Testing

@testable import HelixCLI
@testable import HelixFailover

/// What commands make of the record of where the cluster lives: against moto, by the real aws CLI.
///
/// The hosts at home are dead: nothing listens where they are said to be.
@Suite("where the cluster lives", .needsMoto)
struct FailoverRecordTests {
  private let project: FailoverProject

  init() throws { project = try FailoverProject() }

  private static let stranger = RunIdentity(
    id: "1", user: "bob", host: "laptop", pid: 1, command: "failover", started: "today")

  @Test("a second failover begins with what the target has saved, and not with home's past")
  func secondTarget() throws {
    _ = try project.save("home", hoursAgo: 50)
    let saved = try project.save("helix-frankfurt", hoursAgo: 2)
    try project.write { $0.place = "frankfurt" }
    let planned = try project.helix("failover", "plan", "dublin")
    #expect(planned.status == 0, "\(planned.all)")
    #expect(
      planned.output.contains(
        "discard data written after snapshot \(saved), saved at frankfurt 2 h ago"))
    // Someone who wants the past has to say so, and is told what is younger.
    let old = try project.save("home", hoursAgo: 30)
    let typed = try project.helix("failover", "plan", "dublin", "--snapshot", old)
    #expect(typed.output.contains("frankfurt has a newer snapshot, \(saved)"), "\(typed.all)")
  }

  @Test("the outline does not promise to stop a site without a reachable host", .long)
  func unreachableSite() throws {
    _ = try project.save("home", hoursAgo: 1)
    try project.write { _ in }
    let planned = try project.helix("failover", "plan", "dublin")
    #expect(planned.output.contains("where no host is reachable"), "\(planned.all)")
  }

  @Test("nothing is applied at home, and no drill begins, while the cluster lives elsewhere")
  func elsewhere() throws {
    _ = try project.save("home", hoursAgo: 1)
    try project.write { $0.place = "frankfurt" }
    let planned = try project.helix("plan")
    #expect(
      planned.status == 4 && planned.errors.contains("is active at site frankfurt"),
      "\(planned.all)")
    let drilled = try project.helix("failover", "drill", "--auto-approve", "dublin")
    #expect(
      drilled.status == 4 && drilled.errors.contains("is at site frankfurt"), "\(drilled.all)")
  }

  @Test("a pending restore refuses apply, names its backup, and needs its settings")
  func pendingRestore() throws {
    let name = try project.save("home", hoursAgo: 1)
    try project.write {
      $0.destination = "home"
      $0.target = "frankfurt"
      $0.snapshot = ClusterRecord.Snapshot(name: name, folder: "home", saved: 1, from: "home")
      $0.restore = ClusterRecord.Restore(backup: "daily-1", source: "frankfurt")
    }
    #expect(try project.record().version == 2)
    let plan = try project.helix("plan")
    #expect(plan.status == 4 && plan.errors.contains("have not been restored"), "\(plan.all)")
    let unconfigured = try project.helix("failover", "back", "frankfurt", "--auto-approve")
    #expect(
      unconfigured.status == 4 && unconfigured.errors.contains("has no \"restore\""),
      "\(unconfigured.all)")

    let file = project.folder.text(of: "inventory/aws.yaml").replacing(
      "platform: ec2,",
      with: "platform: ec2, restore: { velero: { schedule: daily }, exclude: [a/b] },")
    _ = try project.folder.write(file, to: "inventory/aws.yaml")
    _ = try project.folder.write(
      "{ token: { secret: linode }, region: eu-central, pools: { burst: { type: g6-nanode-1, maximum: 1 } } }",
      to: "inventory/linode.yaml")
    let outline = try project.helix("failover", "back", "frankfurt")
    for step in [
      "with backup daily-1;", "leave the data of a/b behind", "resume the Linode pools (burst)",
    ] {
      #expect(outline.output.contains(step), "\(outline.all)")
    }
  }

  @Test("home goes on working where S3 cannot be reached, and failovers do not")
  func unreachable() throws {
    _ = try project.aws("s3", "rb", "s3://backups")
    let planned = try project.helix("plan")
    #expect(planned.errors.contains("warning: cannot access the cluster record of home"))
    #expect(planned.errors.contains("master-1"), "the hosts are asked all the same")
    let moved = try project.helix("failover", "apply", "--auto-approve", "dublin")
    #expect(
      moved.status == 1 && moved.errors.contains("cannot access the cluster record"), "\(moved.all)"
    )
  }

  @Test("a run that may be at work is only taken over by who says so")
  func held() throws {
    _ = try project.save("home", hoursAgo: 1)
    try project.write {
      $0.destination = "dublin"
      $0.run = Self.stranger
    }
    let moved = try project.helix("failover", "apply", "--auto-approve", "dublin")
    #expect(moved.status == 5, "\(moved.all)")
    #expect(
      moved.errors.contains("bob on laptop holds the failover lock of cluster home"), "\(moved.all)"
    )
    let status = try project.helix("failover", "status")
    #expect(
      status.output.contains("The active site of home is home; a move to dublin is incomplete"))
  }

  @Test("a move that was cut off is gone on with by the command that began it")
  func repeated() throws {
    let old = try project.save("home", hoursAgo: 30)
    _ = try project.save("home", hoursAgo: 1)
    try project.aws("s3", "cp", "s3://backups/home/\(old)", "s3://backups/helix-infra/home/")
    let chosen = ClusterRecord.Snapshot(
      name: old, folder: "helix-infra/home", saved: project.now - 30 * 3600, from: "home")
    try project.write {
      ($0.stage, $0.destination, $0.target) = (.moving, "dublin", "dublin")
      $0.snapshot = chosen
    }
    for option in cases([[]], long: [["--snapshot", old], ["--planned"]]) {
      let again = try project.helix(["failover", "plan", "dublin"] + option)
      #expect(
        again.output.contains("discard data written after snapshot \(old), saved at home 30 h ago"),
        "\(again.all)")
    }
    // It has arrived: what was written there since is not overwritten.
    try project.write {
      ($0.place, $0.destination, $0.target) = ("dublin", "dublin", "dublin")
      $0.snapshot = chosen
    }
    let status = try project.helix(["failover", "status"])
    #expect(status.output.contains("resume with: helix-infra failover apply dublin"))
    let other = try project.helix(["failover", "plan", "frankfurt", "--place", "home"])
    #expect(other.status == 4 && other.errors.contains("its active site is dublin"), "\(other.all)")
  }

  @Test("the way home begins where the cluster is, and in the inventory of home", .long)
  func wayHome() throws {
    try project.write { $0.place = "frankfurt" }
    let wrong = try project.helix("failover", "back", "--auto-approve", "dublin")
    #expect(wrong.status == 4 && wrong.errors.contains("failover back frankfurt"), "\(wrong.all)")
    _ = try project.folder.write(
      "all: { hosts: { a: { helix_place: frankfurt } } }", to: "inventory/hosts-frankfurt.yaml")
    let there = try project.helix(
      "failover", "back", "frankfurt", "-i", "inventory/hosts-frankfurt.yaml", "--auto-approve")
    #expect(
      there.status == 64 && there.errors.contains("the inventory of failover target frankfurt"),
      "\(there.all)")
  }

  @Test("failovers need a file that older releases refuse, and a CLI that writes on a condition")
  func requirements() throws {
    try project.writeInventory(version: "")
    let old = try project.helix("failover", "apply", "--auto-approve", "dublin")
    #expect(old.status == 64 && old.errors.contains("add \"version: 2\" to aws.yaml"), "\(old.all)")
    try project.writeInventory()
    _ = try project.folder.program("#!/bin/sh\necho '{\"IfNoneMatch\": \"\"}'\n", "bin/aws")
    let status = try project.helix(
      "failover", "status", path: "\(project.folder.path)/bin:/usr/bin:/bin")
    #expect(status.status == 1 && status.errors.contains("too old for failovers"), "\(status.all)")
  }

  @Test("what an older release has left is gone on with, where it contradicts nothing")
  func adopted() throws {
    func record(_ stages: [String: TargetStage], homeServes: Bool = false) -> ClusterRecord? {
      let targets = stages.mapValues { TargetMachines(stage: $0, all: []) }
      return ClusterRecord(cluster: "home", targets, homeServes: homeServes, folder: "home")
    }
    #expect(record([:])?.place == "home")
    #expect(record(["a": .serving, "b": .idle])?.place == "a")
    #expect(record(["a": .drill], homeServes: true)?.drill == "a")
    let moving = try #require(record(["a": .moving(snapshot: "etcd-snapshot-x-1766304000")]))
    #expect(moving.place == "home" && moving.stage == .moving && moving.destination == "a")
    #expect(moving.snapshot?.saved == 1_766_304_000)
    let back = try #require(record(["a": .moving(snapshot: "back-x-1766304000")]))
    #expect(back.place == "a" && back.destination == "home")
    // A tag that was left over says nothing against a home that serves.
    let left = try #require(record(["a": .moving(snapshot: "etcd-snapshot-x-1")], homeServes: true))
    #expect(left.place == "home" && left.stage == .serving && left.snapshot == nil)
    #expect(record(["a": .serving], homeServes: true) == nil)
    // Machines without a tag may be those of a drill, or of a manual failover: the operator decides.
    let untagged = ["a": TargetMachines(stage: nil, all: [], stopped: 1)]
    let initial = ClusterRecord(cluster: "home", untagged, homeServes: false, folder: "home")
    let evidence = RecordEvidence(generations: [], targetsWithMachines: ["a"])
    #expect(evidence.verify(nil, initial: initial) == .failure(.missing))
  }
}
