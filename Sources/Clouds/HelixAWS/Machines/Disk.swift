import HelixModel
package import HelixPlan
import HelixSpec

/// An EBS volume of a failover target.
package struct Disk: Hashable, Sendable {
  /// The node or claim whose data is on a disk.
  package enum Owner: Hashable, Sendable, CustomStringConvertible {
    case node(String)
    case claim(String)

    private static let claimTag = "helix-claim"

    package init?(_ tags: AWSTags) {
      if let name = tags[TargetMachines.nodeTag] {
        self = .node(name)
      } else if let name = tags[Self.claimTag] {
        self = .claim(name)
      } else {
        return nil
      }
    }

    package var tag: (key: String, value: String) {
      switch self {
      case .node(let name): (key: TargetMachines.nodeTag, value: name)
      case .claim(let name): (key: Self.claimTag, value: name)
      }
    }

    package var description: String {
      switch self {
      case .node(let name): "node \(name)"
      case .claim(let name): "claim \(name)"
      }
    }
  }

  package let id: String
  package let owner: Owner

  package init(id: String, owner: Owner) {
    self.id = id
    self.owner = owner
  }
}

extension Disk {
  /// Returns the fact that lists the disks that EC2 deletes with the instances of a target.
  ///
  /// It skips instances that are already shutting down.
  package static func instanceDisksFact(_ template: TargetTemplate) -> Fact<[Disk]> {
    let groups = ["servers", "agents", ElasticGroup.name].map(template.groupName)
    return Fact<[Disk]>(
      "aws-instance-disks:\(template.name)",
      command: """
        \(ScriptLibrary.awsCLI(region: template.target.region.value))
        helix_aws ec2 describe-instances --filters Name=instance-state-name,Values=pending,running,stopping,stopped \\
          Name=tag:aws:autoscaling:groupName,Values=\(groups.joined(separator: ",")) \\
          --query 'Reservations[].Instances[].{id: InstanceId, tags: Tags,
            disks: BlockDeviceMappings[?Ebs.DeleteOnTermination].Ebs.VolumeId}'
        """,
      parse: { (answer) throws(Diagnostic) in
        let instances: [YAMLNode] = try AWSCommand.parseResponses(answer, count: 1)[0].list ?? []
        return instances.flatMap { Disk.parseDisks(of: $0) }.sorted { $0.id < $1.id }
      }, summary: { "\($0.count) disks" })
  }

  private static func parseDisks(of instance: YAMLNode) -> [Disk] {
    // The node name of an elastic instance is its ID.
    let id: String = instance.mapping?["id"]?.text ?? ""
    let owner = Owner(AWSTags(instance)) ?? Owner.node(id)
    let disks: [YAMLNode] = instance.mapping?["disks"]?.list ?? []
    return disks.compactMap(\.text).map { Disk(id: $0, owner: owner) }
  }

  /// Returns the fact that lists the IDs of the region's EBS volumes that match the filters.
  package static func volumeIDsFact(_ template: TargetTemplate, filters: [String]) -> Fact<[String]>
  {
    Fact<[String]>(
      "aws-volumes:\(template.name)",
      command: """
        \(ScriptLibrary.awsCLI(region: template.target.region.value))
        helix_aws ec2 describe-volumes --query 'Volumes[].VolumeId' \\
          --filters \(filters.map(shellQuoted).joined(separator: " "))
        """,
      parse: { (answer) throws(Diagnostic) in
        let ids: [YAMLNode] = try AWSCommand.parseResponses(answer, count: 1)[0].list ?? []
        return ids.compactMap(\.text)
      }, summary: { "\($0.count) volumes" })
  }
}
