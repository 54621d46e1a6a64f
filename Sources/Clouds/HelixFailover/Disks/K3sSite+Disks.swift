import HelixAWS
import HelixClusterRecord
import HelixModel
import HelixPlan
import HelixSpec

/// The disks of an EC2 target.
extension K3sSite {
  func snapshotDisks(in move: FailoverSites) async throws -> Bool {
    let target = try self.target
    return try await move.takeDiskSnapshots(at: target) {
      try await home.read(Disk.instanceDisksFact(target.template), of: target)
    }
  }

  func keepDisks(in move: FailoverSites) async throws {
    try await move.runner.apply(
      "keep the instances of \(name), stopped", TargetOperation.stopMachines(of: target), at: home)
    home.hostsFile(of: name).remove()
  }

  func keptDisks(by record: ClusterRecord?) async throws -> [RetainedResource] {
    guard let record, record.targetsWithKeptMachines.contains(name), record.place != name else {
      return []
    }
    let counts = try await cloudState().machines.countsByRole
    let roles = TargetMachine.Role.allCases.filter { counts[$0] != nil }
    let count: Int = counts.values.reduce(try await elasticInstances()?.count ?? 0, +)
    guard count > 0 else { return [] }
    let command = try target.commandToDeleteInstances(of: roles)
    let title = count == 1 ? "1 instance with its disk" : "\(count) instances with their disks"
    return [RetainedResource(title: title, created: nil, deleteCommand: .shell(command))]
  }
}

extension FailoverTarget {
  /// The command that terminates the instances of an EC2 target, and deletes their disks.
  var deleteInstancesCommand: String {
    commandToDeleteInstances(of: target.agents > 0 ? [.server, .agent] : [.server])
  }

  fileprivate func commandToDeleteInstances(of roles: [TargetMachine.Role]) -> String {
    let elastic: [String] = target.autoscale == nil ? [] : [ElasticGroup.name]
    let resizes = (roles.map { "\($0.rawValue)s" } + elastic).map { (role: String) -> String in
      let group = template.groupName(role)
      return "aws autoscaling set-desired-capacity --region \(target.region.value)"
        + " --auto-scaling-group-name \(group) --desired-capacity 0"
    }
    return ((elastic.isEmpty ? [] : [template.elasticMinimumResetCommand]) + resizes).joined(
      separator: " && ")
  }
}
