@testable import HelixAWS
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@testable import HelixFailover

@Suite("snapshots of a target's disks")
struct DiskSnapshotTests: AWSShell {
  private let folder: ScratchFolder
  private let batch: DiskSnapshotBatch

  init() throws {
    folder = try ScratchFolder()
    let location = SourceLocation(file: "aws.yaml")
    let target = AWSSpec.Target(
      name: Located("pilot", at: location), region: Located("eu-central-1", at: location),
      instanceType: Located("t3.large", at: location), servers: 1, agents: 0)
    batch = DiskSnapshotBatch(
      id: "new", disks: [Disk(id: "vol-1", owner: .claim("shop/db"))],
      template: TargetTemplate(target: target, spec: AWSSpec(targets: [target]), cluster: "home"))
  }

  func shell(_ script: String) throws -> ProcessResult {
    try run(script: script, environment: ["PATH": "\(folder.path):/usr/bin:/bin"])
  }

  private func snapshots(of id: String, _ state: String) throws -> [DiskSnapshot] {
    let output = """
      [{"id": "snap-1", "volume": "vol-1", "state": "\(state)", "started": "1970-01-01T00:01:00.123000+00:00",
        "tags": [{"Key": "helix-batch", "Value": "\(id)"}, {"Key": "helix-claim", "Value": "shop/db"}]}]
      """
    return try DiskSnapshot.fact(batch.template).parse(FactAnswer(status: 0, output: output))
  }

  @Test("accepts a disk snapshot only if it is complete and belongs to the current attempt")
  func verification() throws {
    let cases: [(String, String, Bool)] = [
      ("new", "completed", true), ("old", "completed", false), ("new", "pending", false),
      ("new", "error", false),
    ]
    for (id, state, isAccepted) in cases {
      let hasPassed = batch.failure(among: try snapshots(of: id, state)) == nil
      #expect(hasPassed == isAccepted, "\(id) \(state)")
    }
  }

  @Test("waits for a disk snapshot until it completes or a permanent error occurs")
  func waiting() throws {
    guard case .wait(let wait)? = batch.phase.instructions.last else {
      throw Diagnostic("the phase does not wait")
    }
    let cases: [(String, Int)] = [
      ("true", 1), ("echo vol-1:pending", 1), ("echo RequestLimitExceeded >&2; exit 254", 1),
      ("echo vol-1:completed", 0), ("echo vol-1:error", 0),
      ("echo RequestExpired >&2; exit 254", 0), ("echo UnauthorizedOperation >&2; exit 254", 0),
    ]
    for (response, expected) in cases {
      try folder.program("#!/bin/sh\n\(response)\n", "aws")
      let status = Int(try shell(wait.script).status)
      #expect(status == expected, "\(response)")
    }
  }

  @Test(
    "distinguishes a denied dry run from other errors",
    arguments: ["UnauthorizedOperation", "RequestLimitExceeded"])
  func dryRun(_ code: String) throws {
    try folder.program("#!/bin/sh\necho 'An error occurred (\(code))' >&2; exit 254\n", "aws")
    let fact = batch.dryRunFact(of: batch.disks[0])
    let response = try answer(fact.request)
    let problem = #expect(throws: Diagnostic.self) { try fact.parse(response) }
    let isDenial: Bool = problem?.kind is AWSCommand.Denial
    #expect(isDenial == (code == "UnauthorizedOperation"))
  }

  @Test("lists a snapshot with its claim, its state and its start time")
  func listing() throws {
    let leftover = RetainedResource(try snapshots(of: "old", "error")[0], region: "eu-central-1")
    #expect(leftover.title == "disk snapshot of claim shop/db (error)")
    #expect(leftover.created == 60)
  }

  @Test("finds the EBS volumes of the CSI driver and of the in-tree provisioner")
  func eksVolumes() throws {
    let output = ListedVolume.answer([
      ListedVolume("shop/a", on: nil, [.driver: "ebs.csi.aws.com", .driverHandle: "vol-1"]),
      ListedVolume("shop/b", on: nil, [.inTreeEBSVolume: "aws://eu-central-1a/vol-2"]),
      ListedVolume("shop/c", on: nil, [.driver: "efs.csi.aws.com", .driverHandle: "fs-1"]),
    ])
    #expect(
      try ClusterVolumes(output).entries.map(\.volume.ebsVolumeID) == ["vol-1", "vol-2", nil])
  }
}
