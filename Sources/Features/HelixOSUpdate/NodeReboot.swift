package import HelixCluster
import HelixK3s
package import HelixModel
package import HelixPlan
import HelixRollout
package import HelixSpec

/// Drains and reboots a node on request, without changing its packages or its k3s files.
struct NodeReboot: NodeMaintenance {
  static let kind = "reboot"
  static let purpose = CordonAnnotation.reboot
  let node: K3sNode
  let spec: OSUpdateSpec

  var dependencies: [Dependency] { maintenanceDependencies }
  var ownFacts: [FactQuery] { node.restartQueries + node.trackedFileQueries + maintenanceQueries }

  func compareUncached(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    try node.compareInCluster(&facts, waitsForUpgrade: false) {
      (facts, context) throws(Diagnostic) in
      guard try self.node.isRestartRequested(&facts) else { return self.rebootedOutcome(context) }
      if let diagnostic = self.unsafeStartDeferral(context.state) { return .deferred(diagnostic) }
      let files = try self.node.trackedFileChanges(&facts)
      guard files.paths.isEmpty else { return .deferred(self.untestedFilesDeferral(files.paths)) }
      var work = self.work(context)
      if let warning = files.warning { work.warnings.append(warning) }
      return try self.outcome(of: work, context, &facts)
    }
  }

  private func rebootedOutcome(_ context: NodeContext) -> ComparisonOutcome {
    guard var uncordon = pendingUncordon(context) else {
      return .unchanged(reason: "rebooted by an earlier run")
    }
    // The pods of the next node may need this one.
    uncordon.hook = .resumed
    return .change(uncordon)
  }

  private func work(_ context: NodeContext) -> MaintenanceWork {
    MaintenanceWork(
      reason: "requested", fields: [FieldChange("host", before: "running", after: "rebooted")],
      disruption: context.clusterState.addingAPIOutage(to: "reboots \(node.host)", of: node),
      warnings: changedFileWarnings(context.state), reboots: true,
      // No version changes, so a deferred server does not have to block the agents.
      serverCondition: .succeededIfChanged)
  }
}

extension RestartRequest {
  /// Returns the resources of a rolling reboot, with its hooks.
  package func rollingReboot(of spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: hosts)
    let call = RoleCall(
      role: RolloutUpdateRole.role.name, hosts: hosts.sorted(), location: spec.name.location)
    let nodes = cluster.nodes(of: call, for: .restart(self))
    let rollout = nodes.flatMap { node in
      let reboot = NodeReboot(node: node, spec: spec.osUpdate ?? OSUpdateSpec())
      return NodeHooks(purpose: .update, resource: reboot, first: [], ends: [reboot.address])
        .wrapping([reboot])
    }
    return completing(cluster.withRunHooks(of: call, around: [rollout]), on: nodes)
  }
}
