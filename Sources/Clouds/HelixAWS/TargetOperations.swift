import HelixCluster
package import HelixClusterRecord
package import HelixModel
package import HelixPlan
package import HelixSpec

/// Updates a target's stack.
package struct UpdateStack: ClusterOperation {
  package let target: FailoverTarget
  /// The purpose, which determines whether the target's ports are public.
  var purpose = TargetPurpose.failover
  let connectsToHosts = false

  package init(target: FailoverTarget, purpose: TargetPurpose = .failover) {
    self.target = target
    self.purpose = purpose
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    var stack = try AWSFailoverRole.stack(of: target.target, spec.name.value, target.template.spec)
    stack.template = target.template.variant(for: purpose)
    stack.drillVariant = nil
    return [stack]
  }
}

/// Updates a target's stack, and starts the servers and fixed agents of an EC2 target.
package struct StartMachines: ClusterOperation {
  package let target: FailoverTarget
  var purpose = TargetPurpose.failover
  let connectsToHosts = false

  package init(target: FailoverTarget, purpose: TargetPurpose = .failover) {
    self.target = target
    self.purpose = purpose
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let stack = try UpdateStack(target: target, purpose: purpose).resources(
      for: spec, in: inventory)
    return stack + target.machineGroups(after: stack.map(\.address)) { .run($0) }
  }
}

/// An operation on a failover target.
///
/// The operation only calls AWS, so it works even if no host is reachable.
package struct TargetOperation: ClusterOperation {
  let connectsToHosts = false
  private let ordered: [any Resource]

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    ordered
  }

  /// Waits for the host keys on the machines' consoles.
  package static func awaitHostKeys(of target: FailoverTarget) -> Self {
    Self(ordered: [ConsoleHostKeys(target: target)])
  }

  /// Tags the machines with their node names and host keys.
  package static func nameMachines(of target: FailoverTarget) -> Self {
    Self(ordered: [MachineNames(target: target)])
  }

  /// Stops the machines, which keep their disks.
  package static func stopMachines(of target: FailoverTarget) -> Self {
    Self(ordered: target.allMachineGroups(.stop))
  }

  /// Stops only the machines of the elastic group.
  package static func stopElasticMachines(of target: FailoverTarget) -> Self {
    Self(ordered: [target.machineGroup(ElasticGroup.name, .stop, after: [])])
  }

  /// Terminates the machines and deletes their disks.
  package static func terminateMachines(of target: FailoverTarget) -> Self {
    Self(ordered: target.allMachineGroups(.terminate))
  }

  /// Waits until the target's health checks in aws.yaml pass.
  package static func check(_ target: FailoverTarget, addresses: [String]) -> Self {
    Self(ordered: target.checks(of: addresses, for: .drill))
  }

  /// Waits until the checks pass, then points the DNS record at the addresses of `site`.
  package static func switchTraffic(
    of target: FailoverTarget, to addresses: [String], site: SiteName
  )
    -> Self
  {
    let checks = target.checks(of: addresses, for: .failover)
    return Self(
      ordered: checks
        + target.trafficSwitch(to: addresses, site: site, after: checks.map(\.address)))
  }

  /// Points the DNS record of a previously active target at the primary site, without running health checks.
  package static func resetTraffic(of target: FailoverTarget, to addresses: [String]) -> Self {
    Self(ordered: target.trafficSwitch(to: addresses, site: .home, after: []))
  }
}

extension FailoverTarget {
  fileprivate func machineGroups(
    after: [ResourceAddress] = [],
    _ desiredState: (Int) -> MachineGroup.Purpose
  ) -> [any Resource] {
    let sizes = [("servers", target.servers), ("agents", target.agents)]
    return sizes.filter { $0.1 > 0 && target.platform == .ec2 }.map { role, size in
      machineGroup(role, desiredState(size), after: after)
    }
  }

  /// Returns the resources that stop or terminate the fixed groups and the elastic group.
  ///
  /// The elastic group is last, because the servers and their autoscaler must stop first.
  fileprivate func allMachineGroups(_ desiredState: MachineGroup.Purpose) -> [any Resource] {
    let fixed = machineGroups { _ in desiredState }
    // Always include the elastic group. It may still exist after being removed from aws.yaml.
    return fixed + [machineGroup(ElasticGroup.name, desiredState, after: fixed.map(\.address))]
  }

  fileprivate func machineGroup(
    _ role: String, _ desiredState: MachineGroup.Purpose, after: [ResourceAddress]
  ) -> MachineGroup {
    MachineGroup(
      name: template.groupName(role), region: target.region.value, account: template.spec.account,
      desiredState: desiredState, after: after, location: target.name.location,
      isServerGroup: role == "servers")
  }
}
