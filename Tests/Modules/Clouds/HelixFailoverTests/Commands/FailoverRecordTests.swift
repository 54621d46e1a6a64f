import Foundation
@testable import HelixAWS
@testable import HelixClusterRecord
@testable import HelixFailover
import HelixModel
import HelixPlan
import TestSupport
import Testing

/// Tests how commands use the cluster record, with the real aws CLI against moto.
///
/// The primary site is down: its host refuses connections.
@Suite("commands that read the cluster record", .needsMoto)
struct FailoverRecordTests {
  private let project: FailoverProject

  init() throws { project = try FailoverProject() }

  private static let otherRun = RunIdentity(
    id: "1", user: "bob", host: "laptop", pid: 1, command: "failover", started: "today")

  @Test("the plan of a failover is the one that the manual shows", .long)
  func documentedPlan() throws {
    _ = try project.uploadSnapshot("home", hoursAgo: 1)
    try expectInManual(project.helix("failover", "plan", "dublin").output, as: "failover-plan")
  }

  @Test("a second failover restores the active target's snapshot, not the primary site's", .long)
  func secondTarget() throws {
    _ = try project.uploadSnapshot("home", hoursAgo: 50)
    let saved = try project.uploadSnapshot("helix-frankfurt", hoursAgo: 2)
    try project.write { $0.place = "frankfurt" }
    let planned = try project.helix("failover", "plan", "dublin")
    #expect(planned.status == 0, "\(planned.all)")
    #expect(
      planned.output.contains(
        "discard data written after snapshot \(saved), saved at frankfurt 2 h ago"))
    // If --snapshot selects an older snapshot, the output mentions the newer one.
    let old = try project.uploadSnapshot("home", hoursAgo: 30)
    let typed = try project.helix("failover", "plan", "dublin", "--snapshot", old)
    #expect(typed.output.contains("frankfurt has a newer snapshot, \(saved)"), "\(typed.all)")
  }

  @Test("failover plan reports that all hosts of the active site are unreachable", .long)
  func unreachableSite() throws {
    _ = try project.uploadSnapshot("home", hoursAgo: 1)
    try project.write { _ in }
    let planned = try project.helix("failover", "plan", "dublin")
    #expect(planned.output.contains("where no host is reachable"), "\(planned.all)")
  }

  @Test("failover status shows the newest snapshot that the current token can decrypt", .long)
  func changedToken() throws {
    let usable = try project.uploadSnapshot("home", hoursAgo: 5)
    // An old snapshot that is uploaded later is not the newest.
    _ = try project.uploadSnapshot("home", hoursAgo: 90)
    let foreign = try project.uploadSnapshot("home", hoursAgo: 1, tokenHash: "0123456789ab")
    let status = try project.helix("failover", "status", "dublin")
    #expect(status.output.contains("\(usable), 5 h old"), "\(status.all)")
    #expect(status.errors.contains("cannot decrypt snapshot \(foreign)"), "\(status.all)")
    let planned = try project.helix("failover", "plan", "dublin")
    #expect(planned.output.contains("the restored data is 5 h old"), "\(planned.all)")
    #expect(planned.output.contains("are not restored at all"), "\(planned.all)")
  }

  @Test("accepts --discard-target only if the primary site's data is known to be intact", .long)
  func discardTarget() throws {
    let back = ["failover", "back", "frankfurt", "--discard-target"]
    try project.write { $0.place = "frankfurt" }
    let refused = try project.helix(back)
    #expect(
      refused.status == 4 && refused.errors.contains("omit --discard-target"), "\(refused.all)")
    try project.write { ($0.place, $0.primaryData) = ("frankfurt", .intact) }
    let outlined = try project.helix(back)
    #expect(
      outlined.output.contains("everything written at frankfurt is discarded"), "\(outlined.all)")
    #expect(try project.helix(back + ["--backup", "old"]).status == 64)
  }

  @Test("plan and failover drill are refused while the cluster runs at a failover target")
  func inactivePrimarySite() throws {
    _ = try project.uploadSnapshot("home", hoursAgo: 1)
    try project.write { $0.place = "frankfurt" }
    let planned = try project.helix("plan")
    #expect(
      planned.status == 4 && planned.errors.contains("is active at site frankfurt"),
      "\(planned.all)")
    let drilled = try project.helix("failover", "drill", "--auto-approve", "dublin")
    #expect(
      drilled.status == 4 && drilled.errors.contains("is at site frankfurt"), "\(drilled.all)")
  }

  @Test(
    "while a volume restore is pending, 'plan' fails and 'failover back' prints the backup name",
    .long)
  func pendingRestore() throws {
    let name = try project.uploadSnapshot("home", hoursAgo: 1)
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

  @Test("an unreachable S3 bucket makes plan warn and makes a failover fail")
  func unreachableBucket() throws {
    _ = try project.aws("s3", "rb", "s3://backups")
    let planned = try project.helix("plan")
    #expect(planned.errors.contains("warning: cannot access the cluster record of home"))
    #expect(planned.errors.contains("master-1"), "the plan must still contact the hosts")
    let moved = try project.helix("failover", "apply", "--auto-approve", "dublin")
    #expect(
      moved.status == 1 && moved.errors.contains("cannot access the cluster record"), "\(moved.all)"
    )
    #expect(moved.errors.contains(#"fix: check the name of the bucket "backups""#))
  }

  @Test("refuses an unattended failover while another run holds the lock", .long)
  func heldLock() throws {
    _ = try project.uploadSnapshot("home", hoursAgo: 1)
    try project.write {
      $0.destination = "dublin"
      $0.run = Self.otherRun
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

  @Test("resumes an interrupted failover with the original command line", .long)
  func resumedMove() throws {
    let old = try project.uploadSnapshot("home", hoursAgo: 30)
    _ = try project.uploadSnapshot("home", hoursAgo: 1)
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
    // Once the destination is active, its new data must not be overwritten.
    try project.write {
      ($0.place, $0.destination, $0.target) = ("dublin", "dublin", "dublin")
      $0.snapshot = chosen
    }
    let status = try project.helix(["failover", "status"])
    #expect(status.output.contains("resume with: helix-infra failover apply dublin"))
    let other = try project.helix(["failover", "plan", "frankfurt", "--place", "home"])
    #expect(other.status == 4 && other.errors.contains("its active site is dublin"), "\(other.all)")
  }

  @Test("a failback requires the active target's name and the primary site's inventory", .long)
  func failbackArguments() throws {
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

  @Test("a failover requires an aws CLI with conditional writes")
  func requirements() throws {
    _ = try project.folder.program("#!/bin/sh\necho '{\"IfNoneMatch\": \"\"}'\n", "bin/aws")
    let path = "\(project.folder.path)/bin:/usr/bin:/bin"
    let status = try project.helix.with(["PATH": path])("failover", "status")
    #expect(status.status == 1 && status.errors.contains("too old for failovers"), "\(status.all)")
  }

  @Test("derives the initial cluster record from legacy AWS tags if they agree on the active site")
  func initialRecord() throws {
    func record(_ stages: [SiteName: TargetStage], homeServes: Bool = false) -> ClusterRecord? {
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
    // A stale tag is ignored while the primary site is serving.
    let left = try #require(record(["a": .moving(snapshot: "etcd-snapshot-x-1")], homeServes: true))
    #expect(left.place == "home" && left.stage == .serving && left.snapshot == nil)
    #expect(record(["a": .serving], homeServes: true) == nil)
    // Untagged machines may belong to a drill or to a manual failover, so the operator must choose the active site.
    let untagged: [SiteName: TargetMachines] = [
      "a": TargetMachines(stage: nil, all: [], stopped: 1)
    ]
    let initial = ClusterRecord(cluster: "home", untagged, homeServes: false, folder: "home")
    let evidence = RecordEvidence(generations: [], targetsWithMachines: ["a"])
    #expect(evidence.verify(nil, initial: initial) == .failure(.missing))
  }
}
