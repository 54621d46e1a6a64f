package import HelixApp
package import HelixPlan

/// Shows a failover to the user; the CLI implements it.
package protocol FailoverInterface: ApplyInterface {
  /// Whether the user can be asked for approval.
  var canAsk: Bool { get }
  func show(_ notice: FailoverNotice)
}

/// An event that a failover command reports in addition to the plans of its phases.
package enum FailoverNotice {
  /// The title of each phase that has run, with its duration.
  package typealias Phases = [(title: String, seconds: Int)]

  /// The file with which the operator manages a target.
  package enum Access {
    case hostsFile(String)
    case kubeconfig(String)
  }

  /// A command for an ECS target.
  package enum ServiceCommand: String, Sendable {
    case failover, failback, drill
  }

  case activeSite(ClusterRecord)
  /// The steps of a command for an ECS target; `site` gets the traffic in a failback.
  case serviceOutline(FailoverTarget, ServiceCommand, site: SiteName)
  case servicesMoved(target: SiteName, ServiceCommand, addresses: [String], Phases)
  case connectedToEKS(cluster: String, site: SiteName, kubeconfig: String)
  case targetStatus(TargetStatus, volumes: VolumeCoverage?, lastDrill: Int?)
  case repairOutline(RecordRepair)
  case repaired(cluster: String, site: SiteName)
  /// The plan that starts the target's machines.
  case machinesPlan(Plan)
  case moveOutline(MoveOutline)
  /// The node-bound volumes; nil if they cannot be listed.
  case volumes(VolumeCoverage?)
  /// The locations of the old data of replaced claims.
  case keptVolumes([(claim: String, place: String)])
  /// Another run holds the cluster record.
  case recordHeld(by: RunIdentity)
  case moved(cluster: String, to: SiteName, through: Access, Phases)
  case failedBack(cluster: String, Phases)
  case moveStopped(resume: String)
  case drillSnapshot(ClusterRecord.Snapshot)
  case drilled(target: SiteName, ClusterRecord.Snapshot, Phases)
  case drillStopped(target: SiteName, ExitStatus, isCleanedUp: Bool)
  /// This machine can manage the active site; the hosts file is nil for the primary site.
  case connected(cluster: String, site: SiteName, hostsFile: String?, kubeconfig: String?)
}

/// The options of a move other than its destination.
package struct FailoverChoices: Sendable {
  /// The snapshot to restore instead of the newest.
  let snapshot: String?
  /// The backup of volumes to restore instead of the newest.
  let backup: String?
  /// The site with the current data, with which the cluster record is repaired.
  let activeSite: SiteName?
  /// Whether an unattended run may take the record from a run that may still be running.
  let takeOver: Bool

  package init(snapshot: String?, backup: String?, activeSite: SiteName?, takeOver: Bool) {
    self.snapshot = snapshot
    self.backup = backup
    self.activeSite = activeSite
    self.takeOver = takeOver
  }
}
