import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Reports in the plan the claims whose data the restored cluster can no longer use.
extension SnapshotRestore {
  /// Adds the claims that are newer than the snapshot, or on a node that the restore deletes.
  func addVolumeImpact(
    _ volumes: ClusterVolumes?, to change: inout ResourceChange, _ peers: Peers,
    _ clusterState: ClusterState
  ) {
    let dropped = droppedNodes(peers, clusterState)
    if volumes == nil || !dropped.isEmpty {
      let impact = VolumeImpact(ofRemoving: dropped, disk: .abandoned, from: volumes)
      change.fields += impact.fields
      change.losses += impact.dataLosses
      if let text = impact.disruption(after: nil) {
        change.disruption = change.disruption.map { "\($0); \(text)" }
      }
    }
    guard let volumes else { return }
    let newer = volumes.entries.compactMap(fieldIfNewerThanSnapshot)
    guard !newer.isEmpty else { return }
    change.fields += newer
    change.losses += newer.map { DataLoss(of: $0.name, .stranded) }
    let claims = shortList(newer.map(\.name))
    change.disruption = change.disruption.map { "\($0); can strand the data of \(claims)" }
  }

  /// Returns whether a machine outside the inventory may have a volume that is newer than the snapshot.
  func mayDropVolumesOutsideInventory(_ volumes: ClusterVolumes?) -> Bool {
    guard let volumes else { return true }
    let declared = Set(cluster.members.map(\.nodeName)).union(cluster.lostNodes.names)
    return volumes.entries.contains { entry in
      guard let node = entry.node ?? entry.volume.node else { return false }
      return !declared.contains(node) && fieldIfNewerThanSnapshot(entry) != nil
    }
  }

  /// Returns the nodes that `deleteStaleNodes` is expected to delete.
  private func droppedNodes(_ peers: Peers, _ clusterState: ClusterState) -> [String] {
    let declared = Set(cluster.members.map(\.nodeName))
    let dropped = clusterState.nodes.filter { (node, live) -> Bool in
      guard declared.contains(node) else {
        let isKept = live.pool != nil && cloudAgents?.label == AgentPools.poolLabel
        return !(live.isReporting || isKept) || cluster.lostNodes.names.contains(node)
      }
      return !live.machineID.isEmpty
        && peers.machines.contains { $0.name == node && $0.id != live.machineID }
    }
    return dropped.keys.sorted()
  }

  /// Returns a plan field for the volume, or nil if the volume is known to be older than the snapshot.
  private func fieldIfNewerThanSnapshot(_ entry: ClusterVolumes.Entry) -> FieldChange? {
    var cause = "if it is newer than the snapshot,"
    if let createdAt = entry.volume.createdAt, let savedAt = EtcdSnapshot.time(inName: name) {
      guard createdAt >= savedAt else { return nil }
      cause = "it is newer than the snapshot, so"
    }
    return FieldChange(
      entry.title,
      note:
        "\(cause) its data is stranded in \(entry.volume.dataLocation); \(entry.backupDescription)")
  }
}
