import HelixAWS
import HelixModel
import HelixPlan
import HelixSpec
import HelixVolumes

/// One attempt to snapshot the disks of a target.
///
/// Snapshots from other attempts are ignored, because workloads may have written to the disks since then.
struct DiskSnapshotBatch {
  /// A unique ID, with which the snapshots are tagged.
  let id: String
  let disks: [Disk]
  let template: TargetTemplate

  private var targetName: String { template.target.name.value }
  private var awsCLI: ScriptLibrary { .awsCLI(region: template.target.region.value) }

  /// Returns a fact that throws if AWS would refuse the snapshot of a disk.
  ///
  /// A dry run that is allowed fails with `DryRunOperation` (botocore's description of `DryRun`).
  func dryRunFact(of disk: Disk) -> Fact<Bool> {
    Fact<Bool>(
      "aws-snapshot-dry-run:\(disk.id)",
      command: """
        \(awsCLI)
        answer=$(helix_aws ec2 create-snapshot --dry-run --volume-id \(shellQuoted(disk.id)) \\
          --tag-specifications \(shellQuoted(tagSpecifications(of: disk))))
        case $answer in *DryRunOperation*) answer=true ;; esac
        printf '%s\\n' "$answer"
        """,
      parse: { (answer) throws(Diagnostic) in
        _ = try AWSCommand.parseResponses(answer, count: 1)
        return true
      }, summary: { "\($0)" })
  }

  /// The phase that starts the snapshots, and waits until they complete or fail.
  ///
  /// AWS states that reads and writes do not affect a pending snapshot, which can take hours (Amazon EC2 User Guide,
  /// "Create Amazon EBS snapshots"). But it can still end in `error`, so the disk must exist until then.
  var phase: PhaseChange {
    let starts: [Instruction] = disks.map { (disk: Disk) -> Instruction in
      Instruction.run(
        titled: "start a snapshot of \(disk.id)",
        renderScript(
          .awsSnapshotDisk(volume: disk.id, tags: tagSpecifications(of: disk), awsCLI: awsCLI)))
    }
    let filter = "Name=tag:\(DiskSnapshot.batchTag),Values=\(id)"
    let volumes: String = disks.map(\.id).joined(separator: " ")
    let ended = Wait(
      "the disk snapshots of \(targetName) are complete",
      script: renderScript(.awsSnapshotsEnded(filter: filter, volumes: volumes, awsCLI: awsCLI)),
      timeout: 86_400, interval: 15
    ).backingOff()
    return PhaseChange(
      type: "disks", title: "snapshot the disks of \(targetName)", host: .aws,
      fields: disks.map { FieldChange("\($0.owner)", after: "a snapshot of \($0.id)") },
      reason: "the disks are deleted next", instructions: starts + [Instruction.wait(ended)])
  }

  /// Returns an error unless every disk has a completed snapshot from this attempt.
  func failure(among snapshots: [DiskSnapshot]) -> Diagnostic? {
    let own: [DiskSnapshot] = snapshots.filter { $0.batch == id }
    let saved: [String] = own.filter(\.isCompleted).map(\.volume)
    let states: [String] = disks.filter { !saved.contains($0.id) }.map { (disk: Disk) -> String in
      let state: String = own.last(where: { $0.volume == disk.id })?.state ?? "missing"
      return "\(disk.owner): \(state)"
    }
    guard !states.isEmpty else { return nil }
    return Diagnostic(
      "the disk snapshots of \(targetName) did not complete; its disks were not deleted",
      reason: "EC2 reports these states: \(states.joined(separator: ", "))",
      remedy: "to take new snapshots, run \(.resume)")
  }

  private func tagSpecifications(of disk: Disk) -> String {
    let tags: [(key: String, value: String)] = [
      (key: DiskSnapshot.clusterTag, value: template.cluster),
      (key: DiskSnapshot.targetTag, value: targetName), (key: DiskSnapshot.batchTag, value: id),
      (key: DiskSnapshot.stackTag, value: template.name), disk.owner.tag,
    ]
    // A value has at most 256 characters (botocore's description of Tag), which a claim's name can exceed.
    let items: [String] = tags.map {
      "{\"Key\": \(quoted($0.key)), \"Value\": \(quoted(String($0.value.prefix(256))))}"
    }
    return "[{\"ResourceType\": \"snapshot\", \"Tags\": [\(items.joined(separator: ", "))]}]"
  }
}
