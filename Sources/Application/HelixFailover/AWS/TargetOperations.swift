import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// An operation on a failover target.
///
/// The operation only calls AWS, so it works even if no host is reachable.
protocol TargetOperation: ClusterOperation {}

extension TargetOperation {
  var connectsToHosts: Bool { false }
}

/// Updates a target's stack, and starts the servers and fixed agents of an EC2 target.
struct StartMachines: TargetOperation {
  let target: FailoverTarget
  /// The purpose, which determines whether the target's ports are public.
  var purpose = TargetHostsFile.Purpose.failover

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    var stack = try AWSFailoverRole.stack(of: target.target, spec.name.value, target.template.spec)
    stack.template = target.template.variant(for: purpose)
    stack.drillVariant = nil
    return [stack] + target.machineGroups(after: [stack.address]) { .run($0) }
  }
}

/// Waits for the host keys on the machines' consoles.
struct AwaitHostKeys: TargetOperation {
  let target: FailoverTarget

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    [ConsoleHostKeys(target: target)]
  }
}

/// Tags the machines with their node names and host keys.
struct NameMachines: TargetOperation {
  let target: FailoverTarget

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    [MachineNames(target: target)]
  }
}

/// Stops the machines, which keep their disks.
struct StopMachines: TargetOperation {
  let target: FailoverTarget

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    target.allMachineGroups(.stop)
  }
}

/// Stops only the machines of the elastic group.
struct StopElasticMachines: TargetOperation {
  let target: FailoverTarget

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    [target.machineGroup(ElasticGroup.name, .stop, after: [])]
  }
}

/// Terminates the machines and deletes their disks.
struct TerminateMachines: TargetOperation {
  let target: FailoverTarget

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    target.allMachineGroups(.terminate)
  }
}

/// Waits until the target's health checks in aws.yaml pass.
struct CheckTarget: TargetOperation {
  let target: FailoverTarget
  let addresses: [String]

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    target.checks(of: addresses, for: .drill)
  }
}

/// Waits until the checks pass, then points the DNS record at the addresses.
struct SwitchTraffic: TargetOperation {
  let target: FailoverTarget
  let addresses: [String]
  /// The site that `addresses` belong to.
  let site: SiteName

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let checks = target.checks(of: addresses, for: .failover)
    return checks
      + target.trafficSwitch(to: addresses, site: site, after: checks.map(\.address))
  }
}

/// Points the DNS record of a previously active target at the primary site, without running health checks.
struct ResetTraffic: TargetOperation {
  let target: FailoverTarget
  let addresses: [String]

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    target.trafficSwitch(to: addresses, site: .home, after: [])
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
