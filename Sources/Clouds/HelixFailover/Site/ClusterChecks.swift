import HelixAWS
import HelixModel
import HelixSpec
import HelixVolumes

/// The obstacles to a failover that can be read from the objects of the active site.
///
/// `failover status` reports them, and so do a failover and a drill before they change anything. An error refuses the
/// failover or drill, so only a certain failure is an error.
struct ClusterChecks {
  let objects: ClusterObjects
  /// An EC2 or EKS target that is not the active site.
  let target: FailoverTarget
  /// The inventory of the primary site.
  let inventory: Inventory
  /// The name of the Velero backup to restore, or of the newest usable one.
  let backup: String?
  /// The labels of each type of node at the target; empty if they are unknown.
  var nodeLabels: [[String: String]] = []

  var findings: [Diagnostic] {
    // The cluster can leave EKS only for the primary site.
    guard !objects.api.isEKS else { return [] }
    let checks: [[Diagnostic]] = [
      PauseCheck(objects: objects, target: target.target, cluster: target.template.cluster)
        .warnings, ciliumFindings,
      backupLocationFindings, diskSizeFindings, placementFindings, hostPathWarnings,
    ]
    return checks.flatMap { $0 }
  }
}
