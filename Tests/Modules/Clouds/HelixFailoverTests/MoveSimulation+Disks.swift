@testable import HelixClusterRecord

/// Tracks which data exists only on a site's disks, and reports its deletion.
extension MoveSimulation {
  enum Claim {
    /// A node-bound claim, which every backup has.
    case local
    /// A claim that is never restored, and that only some backups have.
    case replicated
    /// A claim that no backup has, and that may be on a pool machine.
    case excluded
  }

  struct Disks {
    /// The claims with writes that have no copy.
    var unsaved: Set<Claim> = []
    /// The claims with unsaved writes from before a restore, which no later backup can include.
    var stranded: Set<Claim> = []
    /// The claims in the final backup, whose later writes the operator has agreed to lose.
    var inFinalBackup: Set<Claim> = []
    /// Whether deleting a claim leaves its volume at the former site intact.
    var retainsFormerVolumes = false
    /// Whether the operator has approved the list of claims whose data was not restored at this site.
    var isLossApproved = false

    mutating func replaceEtcd() { self = Disks(stranded: stranded.union(unsaved)) }
  }

  func writeToDisks(at name: SiteName) {
    // At EKS, restored pods run before the restore is verified.
    guard let site = sites[name], !site.isDrillCopy,
      !restoresVolumes || site.volumes.isServing || name == eks
    else { return }
    sites[name]?.disks.unsaved.formUnion(claims.subtracting(site.disks.inFinalBackup))
  }

  func backUpClaims(at name: SiteName) {
    let saved = claims.intersection(chance(percent: 40) ? [.local] : [.local, .replicated])
    sites[name]?.disks.unsaved.subtract(saved)
    sites[name]?.disks.inFinalBackup = saved
  }

  func snapshotDisks(of name: SiteName) {
    if history.last?.drill == name { recordViolation("the disks of a drill are snapshotted") }
    guard !deniesDiskSnapshots else { return }
    diskSnapshots.append(name)
    sites[name]?.disks.unsaved = []
    sites[name]?.disks.stranded = []
  }

  /// Stops the machines; EKS retains its volumes outside the cluster instead.
  func keepDisks(of name: SiteName) {
    if name == eks { sites[name] = SimulatedSite() } else { stop(name, generation: 0) }
  }

  func checkDeletion(ofDisksAt name: SiteName) {
    guard let disks = sites[name]?.disks, !disks.unsaved.isEmpty || !disks.stranded.isEmpty else {
      return
    }
    recordViolation("the only copy of a volume is deleted with the disks of \(name)")
  }

  func requireApprovedLoss(at name: SiteName, before action: String) {
    guard sites[name]?.disks.isLossApproved != true else { return }
    recordViolation("no approval has named the lost data before \(action)")
  }
}
