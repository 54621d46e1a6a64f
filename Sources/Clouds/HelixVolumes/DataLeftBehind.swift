import FoundationEssentials
import HelixKubernetes
import HelixModel
import HelixPlan
package import HelixSpec

/// Protects the data that a failover leaves at the former site.
extension ClusterObjects {
  /// The minimum lifetime of the former site's last backups.
  private static let backupRetentionDays = 90

  /// Returns the phase that retains the former site's volumes and last backups; nil if there is nothing to do.
  package func protectionPhase(
    extending backups: [VeleroObjects.Backup], retainsVolumes: Bool = true
  )
    -> PhaseChange?
  {
    // If a node-bound claim is deleted, OpenEBS removes its directory as soon as the node rejoins
    // (openebs/dynamic-localpv-provisioner, `DeleteHostPath`).
    let retained = storage.entries.map(\.volume).filter {
      retainsVolumes && $0.isNodeBound && !nodes.contains($0.node ?? "")
        && $0.reclaimPolicy != "Retain"
    }
    var fields = retained.map { FieldChange("volume of \($0.claim)", after: "Retain") }
    var patches = retained.map(ObjectPatch.retaining)
    // Velero's garbage collector reads this field, and not `spec.ttl` (pkg/controller/gc_controller.go).
    for last in backups {
      guard let started = last.started, let expiration = last.expiration else { continue }
      let wanted = started + Self.backupRetentionDays * 86_400
      guard expiration < wanted else { continue }
      let date = Date(timeIntervalSince1970: Double(wanted)).ISO8601Format()
      fields.append(FieldChange("Backup \(last.name)", after: "expires at \(date)"))
      patches.append(
        ObjectPatch(
          type: "backups.velero.io", name: last.name, ["status": ["expiration": .text(date)]]))
    }
    guard !patches.isEmpty else { return nil }
    let title = "retain the volumes and backups of the former site"
    return PhaseChange(
      type: "volumes", title: title, host: api.host, fields: fields,
      reason: "they may be the only copies of data that did not move",
      instructions: api.patchInstructions(patches, titled: title))
  }

  /// Returns the restored backup, and the newest backup of each claim that is not restored.
  ///
  /// The claims are taken from the backups, because an EKS cluster does not have those of other namespaces.
  package func backupsToRetain(for target: AWSSpec.Target, restored: String?) -> [VeleroObjects
    .Backup]
  {
    let moved = Set(target.restore.map { volumes(for: $0).map(\.claim) } ?? [])
    let others = velero.volumeBackups.filter { $0.claim.map(moved.contains) == false }
    let newest = velero.newestBackupsByClaimUID
    let names = Set(others.compactMap { newest[$0.claimUID]?.name })
    return velero.backups.filter { $0.name.name == restored || names.contains($0.name) }
  }
}
