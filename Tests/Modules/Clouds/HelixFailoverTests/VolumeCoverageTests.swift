@testable import HelixClusterRecord
@testable import HelixFailover
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the claims that a move restores or leaves behind")
struct VolumeCoverageTests {
  private static let day = 86_400

  private func row<Column: ObjectColumn>(_ kind: String, _ name: String, _ cells: [Column: String])
    -> String
  {
    (["\(Column.table):\(kind)", name.replacing("/", with: "\t")]
      + Column.allCases.map { cells[$0] ?? "" })
      .joined(separator: "\t")
  }

  private func claimRows(
    _ name: String, on node: String? = nil, _ fields: [PersistentVolume.Column: String] = [:]
  ) -> String {
    let all = fields.merging([.provisioner: "rancher.io/local-path"]) { given, _ in given }
    let cells: [NodeVolume.ClaimColumn: String] = [.volume: "pv-\(name)"]
    return ListedVolume("shop/\(name)", on: node, all).lines + "\n"
      + row("PersistentVolumeClaim", "shop/\(name)", cells)
  }

  /// Returns the rows of a backup named `dayN`, which started N days after the epoch.
  private func backupRows(day: Int, phase: String = "Completed", _ claims: [String]) -> String {
    let cells: [VeleroObjects.Column: String] = [
      .phase: phase, .schedule: "daily", .started: "1970-01-0\(day + 1)T00:00:00Z",
      .expiration: "1970-01-20T00:00:00Z",
    ]
    let volumes = claims.map { name in
      let cells: [VeleroObjects.Column: String] = [
        .phase: "Completed", .owner: "day\(day)", .podNamespace: "shop", .claimName: name,
        .claimUID: "shop/\(name)",
      ]
      return row("PodVolumeBackup", "velero/\(name)", cells)
    }
    return ([row("Backup", "velero/day\(day)", cells)] + volumes).joined(separator: "\n")
  }

  private func parseObjects(_ rows: [String], atEKS: Bool = false) throws -> ClusterObjects {
    let api = atEKS ? KubernetesAPI(kubeconfig: "eks") : KubernetesAPI(server: "master-1")
    let output = (rows + ["cluster:Node\t\tworker-1\t\t"]).joined(separator: "\n")
    return try ClusterObjects.fact(through: api).parse(FactAnswer(status: 0, output: output))
  }

  private let restore = AWSSpec.Restore(.velero(schedule: "daily", namespace: "velero"))
  private var ec2: AWSSpec.Target { VolumeCluster.target(restore) }

  private var eks: AWSSpec.Target {
    var target = ec2
    target.platform = .eks
    target.restore?.namespaces = ["shop"]
    return target
  }

  private var mixedClaims: [String] {
    [
      claimRows("db", on: "worker-1"), claimRows("longhorn", [.driver: "driver.longhorn.io"]),
      claimRows("nas", [.nfsServer: "192.0.2.1"]), claimRows("other", [.driver: "example.org"]),
    ]
  }

  @Test("only a planned failover deletes pool machines, and only unprotected ones without volumes")
  func disposableNodes() async throws {
    let objects = try parseObjects([
      "cluster:Node\t\tburst-1\t\tfalse", "cluster:Node\t\tburst-2\t\ttrue", mixedClaims[0],
    ])
    let snapshot = ClusterRecord.Snapshot(name: "s", folder: "", saved: 1, from: "home")
    let origins: [ClusterRecord.Origin?] = [.lastSnapshot, .snapshot(snapshot), .ownData, nil]
    var found: [Set<String>] = []
    for origin in origins {
      found.append(await FailoverSites.nodesToDelete(from: origin) { objects })
    }
    #expect(found == [["burst-1"], [], [], []])
    let unlisted = await FailoverSites.nodesToDelete(from: .lastSnapshot) {
      throw Diagnostic("the API does not respond")
    }
    #expect(unlisted.isEmpty)
  }

  @Test("a node is free of data only if it has no volume, and no storage is replicated")
  func nodesWithoutData() throws {
    let node = "cluster:Node\t\tburst-1\t\t"
    #expect(
      try parseObjects([node, mixedClaims[0], mixedClaims[2]]).nodesWithoutData == ["burst-1"])
    #expect(try parseObjects([node, mixedClaims[1]]).nodesWithoutData.isEmpty)
  }

  @Test(
    "a failover warns about claims on replicated or unknown storage and leaves them unchanged")
  func replicatedClaims() throws {
    let objects = try parseObjects(
      mixedClaims + [backupRows(day: 1, ["db", "longhorn"]), backupRows(day: 2, ["db"])])
    let coverage = VolumeCoverage(objects, ec2, backup: nil)
    #expect(coverage.entries.map(\.status) == [.covered, .notRestored, .external, .notRestored])
    #expect(coverage.entries.map(\.newestBackup) == [172_800, 86_400, nil, nil])
    #expect(coverage.restoreProblem == nil)
    #expect(
      coverage.warnings.first?.summary.contains("shop/longhorn, shop/other does not move") == true)
    #expect(objects.claimReplacement(for: restore).fields.map(\.name) == ["shop/db"])
    #expect(objects.optionalClaims(for: restore).map(\.name) == ["longhorn", "other"])
  }

  @Test("a backup counts as complete only if it includes every claim that may use the site's disks")
  func everyClaim() throws {
    let all = ["db", "longhorn", "other"]
    let backups = [
      backupRows(day: 1, all), backupRows(day: 2, ["db", "longhorn"]),
      backupRows(day: 3, phase: "Failed", all),
    ]
    let objects = try parseObjects(mixedClaims + backups + [claimRows("left", on: "former-node")])
    let covers = ["day1", "day2", "day3"].map {
      VolumeCoverage(objects, ec2, backup: $0).coversEveryClaim
    }
    #expect(covers == [true, false, false])
    #expect(!VolumeCoverage(objects, VolumeCluster.target(nil), backup: nil).coversEveryClaim)
    let ebs = try parseObjects(
      [claimRows("db", [.driver: "ebs.csi.aws.com"]), backupRows(day: 1, [])], atEKS: true)
    #expect(!VolumeCoverage(ebs, eks, backup: "day1").coversEveryClaim)
  }

  @Test(
    "uses a partially failed backup, with a warning, only if the backup includes every claim",
    arguments: [false, true])
  func partialBackup(atEKS: Bool) throws {
    let backups = [
      backupRows(day: 1, ["db"]), backupRows(day: 2, phase: "PartiallyFailed", ["db"]),
      backupRows(day: 3, phase: "PartiallyFailed", []),
    ]
    let objects = try parseObjects(backups + (atEKS ? [] : mixedClaims), atEKS: atEKS)
    let coverage = VolumeCoverage(objects, atEKS ? eks : ec2, backup: nil)
    #expect(coverage.backup?.name == "day2" && coverage.restoreProblem == nil)
    #expect(
      coverage.backupWarnings.map(\.summary) == [
        "Velero backup day3 is partially failed, so the older day2 is used",
        "Velero backup day2 is partially failed",
      ])
    #expect(
      VolumeCoverage(objects, atEKS ? eks : ec2, backup: "day3").restoreProblem?.reason?.hasPrefix(
        "shop/db") == true)
    let unusable = try VolumeCoverage(parseObjects(mixedClaims + [backups[2]]), ec2, backup: nil)
    #expect(unusable.restoreProblem?.reason?.hasPrefix("shop/db") == true)
  }

  @Test(
    "the recovery point is the time of the etcd snapshot or the volume backup, whichever is older"
  )
  func recoveryPoint() throws {
    let coverage = try VolumeCoverage(
      parseObjects(mixedClaims + [backupRows(day: 2, ["db"])]), ec2, backup: nil)
    for (saved, expected) in [(1, 1), (3, 2)] {
      let snapshot = ClusterRecord.Snapshot(
        name: "s", folder: "", saved: saved * Self.day, from: "home")
      let point = RecoveryPoint(snapshot, coverage, ec2)
      #expect(point.time == expected * Self.day && !point.isBackupAgeUnknown)
      #expect(RecoveryPoint(snapshot, nil, ec2).isBackupAgeUnknown)
    }
    var target = ec2
    target.recoveryPointObjective = Self.day
    #expect(coverage.ageWarning(for: target, now: 3 * Self.day) == nil)
    #expect(coverage.ageWarning(for: target, now: 4 * Self.day)?.severity == .warning)
  }

  @Test(
    "asks for approval again if there is data loss that the first prompt did not show"
  )
  func secondApproval() throws {
    let objects = try parseObjects(
      mixedClaims + [backupRows(day: 1, ["db", "longhorn", "nas", "other"])])
    let outbound = VolumeCoverage(objects, eks, backup: nil)
    #expect(outbound.entries.allSatisfy { $0.status == .covered })
    #expect(
      outbound.hasUnapprovedDataLoss(comparedTo: nil)
        && !outbound.hasUnapprovedDataLoss(comparedTo: outbound))
    // A failback from EKS restores only node-bound claims.
    #expect(
      VolumeCoverage(objects, eks, backup: nil, isFailback: true).hasUnapprovedDataLoss(
        comparedTo: outbound))
    let home = try VolumeCoverage(
      parseObjects([mixedClaims[0]]), eks, backup: nil, isFailback: true)
    #expect(
      home.claimsMissingAtPrimarySite(comparedTo: outbound) == [
        "shop/longhorn", "shop/nas", "shop/other",
      ])
    #expect(
      try !VolumeCoverage(parseObjects([]), ec2, backup: nil).hasUnapprovedDataLoss(comparedTo: nil)
    )
  }

  @Test("retains the restored backup, and the newest backup of each claim that is not restored")
  func lastBackups() throws {
    let backups = [
      backupRows(day: 1, ["longhorn"]), backupRows(day: 2, ["longhorn"]),
      backupRows(day: 3, ["db"]),
      backupRows(day: 4, ["db"]),
    ]
    let objects = try parseObjects(mixedClaims + backups)
    #expect(
      objects.backupsToRetain(for: ec2, restored: "day3").map(\.name.name) == ["day2", "day3"])
    #expect(
      objects.protectionPhase(extending: []) == nil, "the site's own volumes keep their policy")
  }

  @Test("refuses a drill with an old Velero whose Deployment has another name")
  func renamedVelero() throws {
    let cells: [PausableObject.Column: String] = [.images: "velero/velero:v1.15.2"]
    let objects = try parseObjects([row("Deployment", "velero/backup-velero", cells)])
    #expect(objects.veleroProblem(in: "velero", for: .drill) != nil)
  }

  @Test("renames an old volume's directory if the local-path provisioner would reuse it")
  func reusedDirectory() throws {
    let folder = try ScratchFolder()
    try folder.write("rows", to: "it's/db/data")
    let objects = try parseObjects([
      claimRows("db", on: "former-node", [.localPath: folder.file("it's/db")]),
      claimRows("unique", on: "worker-1", [.localPath: "/storage/pv-unique_shop_unique"]),
      claimRows(
        "disk", on: "worker-1", [.localPath: "/mnt/disk", .provisioner: "local-volume-provisioner"]),
    ])
    let reused = ReusedDirectories(objects, restore, now: 7)
    try #require(reused.paths == [folder.file("it's/db")])
    let script = try #require(reused.renamePhase(on: "worker-1")?.instructions.first?.script)
    for _ in 0..<2 { #expect(try run(script: script).status == 0) }
    #expect(try run(script: "ls \(shellQuoted(folder.file("it's")))").output == "db.helix-7\n")
    #expect(folder.text(of: "it's/db.helix-7/data") == "rows")
  }
}
