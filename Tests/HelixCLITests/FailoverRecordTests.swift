import Foundation
import HelixKinds
import HelixModel
import HelixPlan
import HelixRun
import TestSupport
import Testing

@testable import HelixCLI

/// What commands make of the record of where the cluster lives: against moto, by the real aws CLI.
///
/// The hosts at home are dead: nothing listens where they are said to be.
@Suite(
  "where the cluster lives",
  .enabled(
    if: ProcessInfo.processInfo.environment["HELIX_ORACLES"] != nil,
    "moto is installed with the other $HELIX_ORACLES"))
struct FailoverRecordTests {
  private let folder: ScratchFolder
  private let moto: Moto
  private let environment: [String: String]
  private var now: Int { Int(Date().timeIntervalSince1970) }

  init() throws {
    folder = try ScratchFolder()
    moto = try Moto()
    environment = Moto.environment(home: folder.path, moto)
    try writeInventory()
    _ = try aws("s3", "mb", "s3://backups")
  }

  private func writeInventory(version: String = "version: 2") throws {
    _ = try folder.write(
      "all: { hosts: { master-1: { ansible_host: 127.0.0.1, ansible_port: 1 } } }",
      to: "inventory/hosts.yaml")
    _ = try folder.write(
      """
      cluster: home
      k3s:
        version: v1.29.1+k3s2
        servers: all
        token: { secret: k3s-token }
        server-config: { etcd-s3: true, etcd-s3-bucket: backups, etcd-s3-folder: home }
      """, to: "inventory/cluster.yaml")
    _ = try folder.write(
      """
      \(version)
      region: eu-central-1
      authorized-keys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJFzgips94nJNoR4Q me"]
      allow: [203.0.113.0/24]
      targets:
        frankfurt: { platform: ec2, snapshot-bucket: backups }
        dublin: { platform: ec2, snapshot-bucket: backups }
      """, to: "inventory/aws.yaml")
    _ = try folder.write(
      "- { hosts: all, roles: [helix.infra.k3s] }", to: "playbooks/site.yaml")
    try FileManager.default.createDirectory(
      atPath: folder.file("secrets"), withIntermediateDirectories: true)
    _ = try folder.write("a-token", to: "secrets/k3s-token")
  }

  private func aws(_ words: String...) throws -> String {
    let ran = try run(
      "/usr/bin/env", ["aws"] + words, in: URL(filePath: folder.path), environment: environment)
    try #require(ran.status == 0, "\(ran.all)")
    return ran.output
  }

  private func helix(_ words: String..., path: String? = nil) throws -> ProcessResult {
    try helix(words, path: path)
  }

  private func helix(_ words: [String], path: String? = nil) throws -> ProcessResult {
    var environment = self.environment
    environment["PATH"] = path ?? environment["PATH"]
    return try run(helixInfra, words, in: URL(filePath: folder.path), environment: environment)
  }

  /// Saves a snapshot as k3s names it, so many hours old.
  private func save(_ folder: String, hoursAgo: Int) throws -> String {
    let name = "etcd-snapshot-x-\(now - hoursAgo * 3600)"
    let file = try self.folder.write("snapshot", to: "snapshot")
    _ = try aws(
      "s3api", "put-object", "--bucket", "backups", "--key", "\(folder)/\(name)", "--body", file)
    return name
  }

  private func write(_ edit: (inout ClusterRecord) -> Void) throws {
    var record = ClusterRecord(cluster: "home")
    edit(&record)
    let file = try folder.write(
      String(decoding: try JSONEncoder().encode(record), as: UTF8.self), to: "record.json")
    _ = try aws("s3", "cp", file, "s3://backups/helix-infra/home/record.json")
  }

  private static let stranger = RunIdentity(
    id: "1", user: "bob", host: "laptop", pid: 1, command: "failover", started: "today")

  @Test("a second failover begins with what the target has saved, and not with home's past")
  func secondTarget() throws {
    _ = try save("home", hoursAgo: 50)
    let saved = try save("helix-frankfurt", hoursAgo: 2)
    try write { $0.place = "frankfurt" }
    let planned = try helix("failover", "plan", "dublin")
    #expect(planned.status == 0, "\(planned.all)")
    #expect(planned.output.contains("\(saved) is lost: it was saved at frankfurt 2 h ago"))
    // Someone who wants the past has to say so, and is told what is younger.
    let old = try save("home", hoursAgo: 30)
    let typed = try helix("failover", "plan", "dublin", "--snapshot", old)
    #expect(typed.output.contains("frankfurt has a younger one, \(saved)"), "\(typed.all)")
  }

  @Test("nothing is applied at home, and no drill begins, while the cluster lives elsewhere")
  func elsewhere() throws {
    _ = try save("home", hoursAgo: 1)
    try write { $0.place = "frankfurt" }
    let planned = try helix("plan")
    #expect(planned.status == 4 && planned.errors.contains("lives at frankfurt"), "\(planned.all)")
    let drilled = try helix("failover", "drill", "--auto-approve", "dublin")
    #expect(drilled.status == 4 && drilled.errors.contains("lives at frankfurt"), "\(drilled.all)")
  }

  @Test("home goes on working where S3 cannot be reached, and failovers do not")
  func unreachable() throws {
    _ = try aws("s3", "rb", "s3://backups")
    let planned = try helix("plan")
    #expect(planned.errors.contains("warning: the record of where home lives cannot be reached"))
    #expect(planned.errors.contains("master-1"), "the hosts are asked all the same")
    let moved = try helix("failover", "apply", "--auto-approve", "dublin")
    #expect(moved.status == 1 && moved.errors.contains("cannot be reached"), "\(moved.all)")
  }

  @Test("a run that may be at work is only taken over by who says so")
  func held() throws {
    _ = try save("home", hoursAgo: 1)
    try write {
      $0.destination = "dublin"
      $0.run = Self.stranger
    }
    let moved = try helix("failover", "apply", "--auto-approve", "dublin")
    #expect(moved.status == 5, "\(moved.all)")
    #expect(moved.errors.contains("bob on laptop decides where home lives"), "\(moved.all)")
    let status = try helix("failover", "status")
    #expect(status.output.contains("home lives at home, and is on its way to dublin"))
  }

  @Test("a move that was cut off is gone on with by the command that began it")
  func repeated() throws {
    let old = try save("home", hoursAgo: 30)
    _ = try save("home", hoursAgo: 1)
    let chosen = ClusterRecord.Snapshot(
      name: old, folder: "helix-infra/home", saved: now - 30 * 3600, from: "home")
    try write {
      ($0.stage, $0.destination, $0.target) = (.moving, "dublin", "dublin")
      $0.snapshot = chosen
    }
    for option in [[], ["--snapshot", old], ["--planned"]] {
      let again = try helix(["failover", "plan", "dublin"] + option)
      #expect(
        again.output.contains("\(old) is lost: it was saved at home 30 h ago"), "\(again.all)")
    }
    // It has arrived: what was written there since is not overwritten.
    try write {
      ($0.place, $0.destination, $0.target) = ("dublin", "dublin", "dublin")
      $0.snapshot = chosen
    }
    let status = try helix(["failover", "status"])
    #expect(status.output.contains("go on with: helix-infra failover apply dublin"))
    let other = try helix(["failover", "plan", "frankfurt", "--place", "home"])
    #expect(other.status == 4 && other.errors.contains("lives at dublin"), "\(other.all)")
  }

  @Test("the way home begins where the cluster is, and in the inventory of home")
  func wayHome() throws {
    try write { $0.place = "frankfurt" }
    let wrong = try helix("failover", "back", "--auto-approve", "dublin")
    #expect(wrong.status == 4 && wrong.errors.contains("failover back frankfurt"), "\(wrong.all)")
    _ = try folder.write(
      "all: { hosts: { a: { helix_place: frankfurt } } }", to: "inventory/hosts-frankfurt.yaml")
    let there = try helix(
      "failover", "back", "frankfurt", "-i", "inventory/hosts-frankfurt.yaml", "--auto-approve")
    #expect(
      there.status == 64 && there.errors.contains("the machines of frankfurt"), "\(there.all)")
  }

  @Test("failovers need a file that older releases refuse, and a CLI that writes on a condition")
  func requirements() throws {
    try writeInventory(version: "")
    let old = try helix("failover", "apply", "--auto-approve", "dublin")
    #expect(old.status == 64 && old.errors.contains("add a line: version: 2"), "\(old.all)")
    try writeInventory()
    _ = try folder.program("#!/bin/sh\necho '{\"IfNoneMatch\": \"\"}'\n", "bin/aws")
    let status = try helix("failover", "status", path: "\(folder.path)/bin:/usr/bin:/bin")
    #expect(status.status == 1 && status.errors.contains("too old for failovers"), "\(status.all)")
  }

  @Test("what an older release has left is gone on with, where it contradicts nothing")
  func adopted() throws {
    func record(
      _ stages: [String: TargetStage], homeServes: Bool = false, place: String? = nil
    ) throws -> ClusterRecord {
      let targets = stages.mapValues { TargetMachines(stage: $0, all: []) }
      return try ClusterRecord(
        cluster: "home", targets, homeServes: homeServes, folder: "home", place: place)
    }
    #expect(try record([:]).place == "home")
    #expect(try record(["a": .serving, "b": .idle]).place == "a")
    #expect(try record(["a": .drill], homeServes: true).drill == "a")
    let moving = try record(["a": .moving(snapshot: "etcd-snapshot-x-1766304000")])
    #expect(moving.place == "home" && moving.stage == .moving && moving.destination == "a")
    #expect(moving.snapshot?.saved == 1_766_304_000)
    let back = try record(["a": .moving(snapshot: "back-x-1766304000")])
    #expect(back.place == "a" && back.destination == "home")
    // A tag that was left over says nothing against a home that serves.
    let left = try record(["a": .moving(snapshot: "etcd-snapshot-x-1")], homeServes: true)
    #expect(left.place == "home" && left.stage == .serving && left.snapshot == nil)
    #expect(throws: Diagnostic.self) { try record(["a": .serving], homeServes: true) }
    #expect(try record(["a": .serving], homeServes: true, place: "a").place == "a")
    #expect(throws: Diagnostic.self) { try record(["a": .idle], place: "b") }
    // Moved by hand: nothing but its machines tells of it.
    let byHand = ["a": TargetMachines(stage: nil, all: [], stopped: 1)]
    let found = try ClusterRecord(
      cluster: "home", byHand, homeServes: false, folder: "home", place: nil)
    #expect(found.place == "a")
  }
}
