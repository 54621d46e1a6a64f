package import HelixAWS
package import HelixApp
package import HelixClusterRecord
package import HelixModel
package import HelixPlan
package import HelixVolumes

/// The user interface of the failover commands, implemented by the CLI.
package protocol FailoverInterface: ApplyInterface {
  /// Whether the user can be asked for approval.
  var canAsk: Bool { get }
  func show(_ notice: FailoverNotice)
}

/// An event that a failover command reports in addition to the plans of its phases.
package enum FailoverNotice {
  /// The title of each phase that has run, with its duration.
  package typealias Phases = [(title: String, seconds: Int)]

  /// The local file that gives the operator access to a target.
  package enum Access {
    case hostsFile(String)
    case kubeconfig(String)
  }

  /// A command for an ECS target.
  package enum ServiceCommand: String, Sendable {
    case failover, failback, drill
  }

  case activeSite(ClusterRecord)
  /// The steps of a command for an ECS target.
  ///
  /// In a failback, `site` is the site that receives the traffic.
  case serviceOutline(FailoverTarget, ServiceCommand, site: SiteName)
  case servicesMoved(target: SiteName, ServiceCommand, addresses: [String], Phases)
  case connectedToEKS(cluster: String, site: SiteName, kubeconfig: String)
  case targetStatus(TargetStatus, volumes: VolumeCoverage?, lastDrill: Int?)
  case repairOutline(RecordRepair)
  case repaired(cluster: String, site: SiteName)
  /// The plan that starts the target's machines.
  case machinesPlan(Plan)
  case moveOutline(MoveOutline)
  /// The backup coverage of the volumes; nil if the volumes cannot be listed.
  case volumes(VolumeCoverage?)
  case dataLoss(RecoveryPoint)
  /// The location of each replaced claim's old data.
  case keptVolumes([(claim: String, place: String)])
  /// Another run holds the cluster record.
  case recordHeld(by: RunIdentity)
  case moved(cluster: String, to: SiteName, through: Access, Phases)
  case failedBack(cluster: String, Phases)
  case moveStopped(resume: FixCommand)
  /// The labeled lines that state what a drill isolates and what it does not.
  case drillIsolation([(label: String, text: String)])
  case drillSnapshot(ClusterRecord.Snapshot)
  case drilled(target: SiteName, RecoveryPoint, Phases)
  case drillStopped(target: SiteName, ExitStatus, isCleanedUp: Bool)
  /// The local machine is now set up to manage the active site.
  ///
  /// `hostsFile` is nil for the primary site.
  case connected(cluster: String, site: SiteName, hostsFile: String?, kubeconfig: String?)
}

/// The options of a failover or failback other than its destination.
package struct FailoverChoices: Sendable {
  /// The name of the snapshot to restore instead of the newest snapshot.
  let snapshot: String?
  /// The volume backup to restore instead of the newest backup.
  let backup: String?
  /// The site to record as active when repairing the cluster record.
  ///
  /// This site must have the current data.
  let activeSite: SiteName?
  /// Whether an unattended run may take over the cluster record's lock, even if the holder may still be running.
  let takeOver: Bool
  /// Whether a failback resumes the primary site with the data that it had before the failover.
  package var discardsTarget = false
  /// Whether a move switches traffic without requiring a Ready node, cluster DNS or the checks of aws.yaml.
  package var skipsChecks = false

  package init(snapshot: String?, backup: String?, activeSite: SiteName?, takeOver: Bool) {
    self.snapshot = snapshot
    self.backup = backup
    self.activeSite = activeSite
    self.takeOver = takeOver
  }
}
