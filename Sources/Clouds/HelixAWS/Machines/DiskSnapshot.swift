import HelixModel
package import HelixPlan
import HelixSpec

/// An EBS snapshot that helix-infra took before it deleted a disk.
package struct DiskSnapshot: Sendable {
  package static let clusterTag = "helix-cluster"
  package static let targetTag = "helix-target"
  package static let batchTag = "helix-batch"
  /// The tag that contains the stack's name, which the IAM policy requires for deleting a snapshot.
  ///
  /// The EBS driver sets the same tag on the volumes of an EKS target (kubernetes-sigs/aws-ebs-csi-driver#996).
  package static let stackTag = "KubernetesCluster"

  package let id: String
  package let volume: String
  package let owner: Disk.Owner?
  /// The ID of the `DiskSnapshotBatch`.
  package let batch: String?
  /// The state in EC2, such as `pending`, `completed` or `error`.
  package let state: String
  /// The start time, in seconds since 1970.
  package let started: Int?

  package var isCompleted: Bool { state == "completed" }

  private init(_ node: YAMLNode) {
    let text = { (key: String) -> String in node.mapping?[key]?.text ?? "" }
    id = text("id")
    volume = text("volume")
    owner = Disk.Owner(AWSTags(node))
    batch = AWSTags(node)[Self.batchTag]
    state = text("state")
    started = UTCTimestamp.seconds(text("started"))
  }

  /// Returns the fact that lists the snapshots of a target, the oldest first.
  package static func fact(_ template: TargetTemplate) -> Fact<[DiskSnapshot]> {
    Fact<[DiskSnapshot]>(
      "aws-disk-snapshots:\(template.name)",
      command: """
        \(ScriptLibrary.awsCLI(region: template.target.region.value))
        helix_aws ec2 describe-snapshots --owner-ids self \\
          --filters Name=tag:\(clusterTag),Values=\(shellQuoted(template.cluster)) \\
          Name=tag:\(targetTag),Values=\(shellQuoted(template.target.name.value)) \\
          --query 'Snapshots[].{id: SnapshotId, volume: VolumeId, state: State, started: StartTime, tags: Tags}'
        """,
      parse: { (answer) throws(Diagnostic) in
        let listed: [YAMLNode] = try AWSCommand.parseResponses(answer, count: 1)[0].list ?? []
        let snapshots: [DiskSnapshot] = listed.map { DiskSnapshot($0) }
        return snapshots.sorted { ($0.started ?? 0, $0.id) < ($1.started ?? 0, $1.id) }
      }, summary: { "\($0.count) snapshots" })
  }
}
