import HelixModel
import HelixPlan

/// The effect of a node's removal, or of a reset, on the data of one volume.
package struct VolumeLoss: Sendable {
  /// What happens to the disk of a node that leaves the cluster.
  package enum Disk: Sendable {
    case deleted
    /// Only the files below these directories are deleted.
    case cleaned([String])
    case abandoned
    /// The node rejoins under its name, so its volumes use whatever is left at their paths.
    case reinstalled

    fileprivate func deletes(_ path: String?) -> Bool {
      switch self {
      case .deleted: true
      case .cleaned(let directories): directories.contains { path?.hasPrefix("\($0)/") == true }
      case .abandoned, .reinstalled: false
      }
    }
  }

  let entry: ClusterVolumes.Entry
  let effect: DataLoss.Effect
  let explanation: String
}

extension ClusterVolumes {
  /// Returns the losses of the volumes that are pinned to these nodes.
  package func localLosses(on nodes: [String], disk: VolumeLoss.Disk) -> [VolumeLoss] {
    entries.compactMap { entry in
      guard let node = entry.node, nodes.contains(node) else { return nil }
      if case .reinstalled = disk {
        return VolumeLoss(
          entry: entry, effect: .atRisk,
          explanation: "its data in \(entry.volume.dataLocation) is lost if the disk was wiped")
      }
      guard disk.deletes(entry.volume.path) else { return entry.strandedVolumeLoss }
      return VolumeLoss(
        entry: entry, effect: .deleted, explanation: "its data on \(node) is deleted")
    }
  }

  /// Returns the losses of the volumes that may have data on any node.
  func possibleLosses(on nodes: [String]) -> [VolumeLoss] {
    let names = nodes.joined(separator: ", ")
    return entries.compactMap { entry in
      let explanation: String? =
        switch entry.storage {
        case .nodeLocal(nil): "its data may be on \(names) (local volume)"
        case .replicated(let product):
          "any \(product) replica on \(names) is lost, and may be the only one"
        case .unknown(let type): "its data may be on \(names) (\(type))"
        case .nodeLocal, .external: nil
        }
      return explanation.map { VolumeLoss(entry: entry, effect: .atRisk, explanation: $0) }
    }
  }

  /// Returns the volume losses caused by a cluster reset, excluding volumes pinned to the given nodes.
  package func lossesFromReset(outside nodes: [String]) -> [VolumeLoss] {
    entries.compactMap { entry in
      func loss(_ effect: DataLoss.Effect, _ explanation: String) -> VolumeLoss {
        VolumeLoss(entry: entry, effect: effect, explanation: explanation)
      }
      switch entry.storage {
      case .nodeLocal(let node?): return nodes.contains(node) ? nil : entry.strandedVolumeLoss
      case .nodeLocal(nil): return loss(.atRisk, "its data is deleted or stranded (local volume)")
      case .unknown(let type): return loss(.atRisk, "its data is deleted or stranded (\(type))")
      case .replicated(let product):
        return loss(.stranded, "its \(product) replicas are stranded on the nodes' disks")
      case .external: return loss(.stranded, "its data is stranded in external storage")
      }
    }
  }
}

extension ClusterVolumes.Entry {
  fileprivate var strandedVolumeLoss: VolumeLoss {
    VolumeLoss(
      entry: self, effect: .stranded, explanation: "its data is stranded in \(volume.dataLocation)")
  }
}
