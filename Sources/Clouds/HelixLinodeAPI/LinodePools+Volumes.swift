/// The protection of machines that may have the only copy of a volume.
///
/// cluster-autoscaler considers only pods, so a node whose volume no pod mounts looks unneeded.
extension LinodePools {
  /// Throws unless all machines are known to have no volumes.
  func requireNoVolumes(
    on machines: [LinodeMachine], nodes: [PoolKubernetesClient.Node]
  ) async throws(NodeGroupError) {
    guard !machines.isEmpty else { return }
    let withVolumes = try await cluster.nodesWithVolumes()
    for machine in machines {
      let hasNode = nodes.contains { $0.linodeID == machine.providerID }
      let risk: String
      if withVolumes.contains(machine.name) {
        risk = "has a local volume"
      } else if poweredOffTimes[machine.id] != nil {
        risk = "is or was recently powered off"
      } else if !hasNode, !joinHistory.hasNeverJoined(machine),
        knownMachines?.isLeaving(machine) != true
      {
        risk = "may have lost its node in a restore"
      } else {
        continue
      }
      throw NodeGroupError(
        .refused, "instance \(machine.name) \(risk), and may have the only copy of its data")
    }
  }

  /// Excludes the nodes with volumes from scale-down, and includes them again once their volumes are deleted.
  ///
  /// Refusing the deletion is not enough, because cluster-autoscaler drains the node before each attempt.
  func protectNodesWithVolumes(among nodes: [PoolKubernetesClient.Node]) async {
    let members = nodes.filter { $0.pool != nil && $0.linodeID != nil }
    guard !members.isEmpty else { return }
    do throws(NodeGroupError) {
      let withVolumes = try await cluster.nodesWithVolumes()
      for node in members {
        if withVolumes.contains(node.name), !node.isScaleDownDisabled {
          try await cluster.setVolumeProtection(of: node.name, to: true)
          log("keeping \(node.name) until its local volumes are deleted")
        } else if !withVolumes.contains(node.name), node.hasVolumeProtection {
          try await cluster.setVolumeProtection(of: node.name, to: false)
        }
      }
    } catch {
      log("failed to annotate the nodes with local volumes: \(error.message)")
    }
  }
}
