import HelixAWS
import HelixClusterRecord
import HelixKubernetes
package import HelixModel
import HelixPlan
import HelixSpec

/// A resource at a target that AWS bills, such as a disk snapshot, a set of instances or a load balancer.
package struct RetainedResource: Sendable {
  package let title: String
  /// The creation time of a snapshot, in seconds since 1970.
  package let created: Int?
  /// The command that deletes the resource; nil if it belongs to the stack, or may be in use.
  package let deleteCommand: FixCommand?
}

extension RetainedResource {
  init(_ snapshot: DiskSnapshot, region: String) {
    let source: String = snapshot.owner?.description ?? snapshot.volume
    let state = snapshot.isCompleted ? "" : " (\(snapshot.state))"
    self.init(
      title: "disk snapshot of \(source)\(state)", created: snapshot.started,
      deleteCommand:
        .shell(
          "aws ec2 delete-snapshot --region \(region) --snapshot-id \(shellQuoted(snapshot.id))"))
  }

  init(retained disk: Disk, region: String) {
    self.init(
      title: "EBS volume of \(disk.owner)", created: nil,
      deleteCommand: .shell(
        "aws ec2 delete-volume --region \(region) --volume-id \(shellQuoted(disk.id))"))
  }
}

extension TargetStatus {
  /// Lists everything that is billed at the target; a listing that fails is only a warning.
  mutating func addRetainedResources(at home: Site, _ record: ClusterRecord?) async throws {
    let (target, running) = (self.target, machines)
    let region = target.target.region.value
    try await addListing("billed resources") {
      let fact = StackUsage.fact(cluster: target.template.cluster, region: region)
      let stacks = try await home.read(fact, of: target)
      guard let usage = stacks.first(where: { $0.name == target.template.name }) else { return [] }
      return target.idleResources + target.billedMachines(max(usage.machines, running), record)
    }
    guard target.target.isSite else { return }
    try await addListing("load balancers") { try await target.billedLoadBalancers(at: home) }
    try await addListing("disk snapshots") {
      let snapshots = try await home.read(DiskSnapshot.fact(target.template), of: target)
      return snapshots.map { RetainedResource($0, region: region) }
    }
    try await addListing("kept disks") {
      try await home.platform(of: target.name).keptDisks(by: record)
    }
  }

  private mutating func addListing(_ subject: String, _ list: () async throws -> [RetainedResource])
    async throws
  {
    do {
      let listed = try await list()
      retainedResources += listed
    } catch let problem as Diagnostic {
      addListingWarning(subject, problem)
    }
  }

  private mutating func addListingWarning(_ subject: String, _ cause: Diagnostic) {
    // Do not repeat a general error, such as missing credentials.
    guard !problems.contains(where: { $0.summary == cause.summary }) else { return }
    let warning = Diagnostic(
      "cannot list the \(subject) of \(target.name)", reason: cause.reason ?? cause.summary,
      remedy: cause.remedy, severity: .warning)
    problems.append(warning)
  }
}

extension FailoverTarget {
  fileprivate var idleResources: [RetainedResource] {
    guard let billed = IdleCosts.summary(of: template.template.resources.map(\.type)) else {
      return []
    }
    return [RetainedResource(title: "the stack: \(billed)", created: nil, deleteCommand: nil)]
  }

  /// Lists the instances or tasks, except those that `keptDisks` lists.
  fileprivate func billedMachines(_ count: Int, _ record: ClusterRecord?) -> [RetainedResource] {
    guard count > 0, record?.targetsWithKeptMachines.contains(name) != true else { return [] }
    let tasks = count == 1 ? "1 task" : "\(count) tasks"
    let instances = count == 1 ? "1 instance with its disk" : "\(count) instances with their disks"
    let title = target.platform == .ecs ? tasks : instances
    guard let record, record.drill == name, record.allowsDrill else {
      return [RetainedResource(title: title, created: nil, deleteCommand: nil)]
    }
    // At EKS, only a drill's cleanup also deletes the restored volumes.
    let command: FixCommand =
      target.platform == .ec2 ? .shell(deleteInstancesCommand) : .drill("\(name)")
    return [
      RetainedResource(title: "an unfinished drill: \(title)", created: nil, deleteCommand: command)
    ]
  }

  fileprivate func billedLoadBalancers(at home: Site) async throws -> [RetainedResource] {
    guard target.platform == .eks else { return [] }
    let site = EKSSite(target: self, home: home)
    let state = try await site.state()
    guard state.arn != nil else { return [] }
    let services = try await site.loadBalancers(.all)
    return services.map { (service: ObjectName) -> RetainedResource in
      let command =
        "kubectl --kubeconfig \(shellQuoted(kubeconfig)) -n \(shellQuoted(service.namespace))"
        + " delete service \(shellQuoted(service.name))"
      return RetainedResource(
        title: "load balancer of Service \(service)", created: nil,
        deleteCommand: state.usage == nil ? .shell(command) : nil)
    }
  }
}
