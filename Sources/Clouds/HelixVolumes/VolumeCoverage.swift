import HelixKubernetes
package import HelixModel
package import HelixSpec

/// The backup status of each bound claim in a cluster.
package struct VolumeCoverage: Sendable {
  package enum Status: Sendable, Hashable {
    /// The selected Velero backup has the volume's files.
    case covered
    /// The restore command is responsible for the volume, so helix-infra cannot check its backup.
    case handledByCommand
    case excluded
    /// The target has no `restore` setting.
    case unconfigured
    /// The volume cannot be restored for this reason, so a restore is refused.
    case uncovered(String)
    /// The volume is not bound to one node, so it is never replaced, although its data may be on the nodes' disks.
    case notRestored
    /// The data is outside the cluster, and the claim keeps referring to it.
    case external

    /// Whether the destination gets the claim without its data, or does not get the claim.
    package var isLeftBehind: Bool { [.excluded, .unconfigured, .notRestored].contains(self) }
  }

  package struct Entry: Sendable {
    /// The claim, as `namespace/name`.
    package let claim: String
    /// The node that has the data, or the storage type if the volume is not bound to a node.
    package let location: String
    package let status: Status
    /// The start time of the claim's newest Velero backup, in seconds since 1970.
    package let newestBackup: Int?
    /// Whether a restore at this site first renames the volume's directory; see `ReusedDirectories`.
    package var hasReusedPath = false
  }

  package let entries: [Entry]
  /// The selected Velero backup, and its start time in seconds since 1970.
  package let backup: (name: String, started: Int?)?
  /// Whether anything is restored from the backup.
  package let restoresBackup: Bool
  /// Whether the backup has every claim whose data is deleted with the site's disks.
  package let coversEveryClaim: Bool
  /// The reason why Velero cannot restore the backup.
  ///
  /// Unlike `restoreProblem`, it is also set if no volume needs the backup.
  package let backupProblem: Diagnostic?
  /// The reason why the volumes cannot be restored; nil if they can.
  package let restoreProblem: Diagnostic?
  /// The warnings about the selected backup.
  package let backupWarnings: [Diagnostic]
  /// The warnings about the cluster and aws.yaml.
  package let warnings: [Diagnostic]
  private let isFailback: Bool

  /// Checks the volumes against the named backup, or against the newest usable backup if `wanted` is nil.
  ///
  /// `isFailback` is true if the objects are those of the primary site, and it is the destination.
  package init(
    _ objects: ClusterObjects, _ target: AWSSpec.Target, backup wanted: String?,
    isFailback: Bool = false
  ) {
    let check = CoverageCheck(objects: objects, target: target, isFailback: isFailback)
    let selected = check.backup(named: wanted)
    self.isFailback = isFailback
    entries = check.entries(in: selected)
    backup = selected.map { ($0.name.name, $0.started) }
    restoresBackup = target.platform == .eks || target.restore.map(objects.needsBackup) == true
    coversEveryClaim = check.isEveryClaimBackedUp(in: selected)
    backupProblem = check.backupProblem(selected, wanted: wanted)
    restoreProblem = check.restoreProblem(selected, wanted: wanted)
    backupWarnings = selected.map { check.warnings(about: $0, isNewest: wanted == nil) } ?? []
    // Check the node agent only for EC2 targets, because an EKS target has a separate Velero installation.
    var agent = target.platform == .ec2 ? objects.nodeAgentProblem(for: target) : nil
    agent?.severity = .warning
    let unrestored = Self.notRestoredWarning(entries, target)
    warnings = check.unknownWorkloadWarnings + [agent, unrestored].compactMap(\.self)
  }

  /// Returns whether a move loses data that the approval prompt did not list.
  ///
  /// `approved` is nil if the volumes could not be listed for that prompt.
  package func hasUnapprovedDataLoss(comparedTo approved: VolumeCoverage?) -> Bool {
    approved == nil && restoresBackup || !claimsMissingAtPrimarySite(comparedTo: approved).isEmpty
      || !claimsLeftBehind.isSubset(of: approved?.claimsLeftBehind ?? [])
  }

  /// Returns the target's claims that the primary site lacks in a failback, such as claims created at EKS.
  package func claimsMissingAtPrimarySite(comparedTo target: VolumeCoverage?) -> [String] {
    guard isFailback, let target else { return [] }
    return Set(target.entries.map(\.claim)).subtracting(entries.map(\.claim)).sorted()
  }

  private var claimsLeftBehind: Set<String> {
    Set(entries.filter(\.status.isLeftBehind).map(\.claim))
  }

  /// Returns a warning if the backup is older than the target's `rpo`.
  ///
  /// This is not an error, because only the etcd snapshot must meet the RPO.
  package func ageWarning(for target: AWSSpec.Target, now: Int) -> Diagnostic? {
    guard restoresBackup, let started = backup?.started, let limit = target.recoveryPointObjective,
      now - started > limit
    else { return nil }
    return Diagnostic(
      "the backup of the volumes for \(target.name.value) is \(DurationText(seconds: now - started).oneUnit()) old",
      reason:
        "a failover would lose more than the rpo of \(DurationText(seconds: limit).oneUnit())",
      remedy: "check the Velero schedule, or run it more often", at: target.name.location,
      severity: .warning)
  }

  private static func notRestoredWarning(_ entries: [Entry], _ target: AWSSpec.Target)
    -> Diagnostic?
  {
    let claims = entries.filter { $0.status == .notRestored }.map(\.claim)
    guard !claims.isEmpty else { return nil }
    return Diagnostic(
      "the data of \(claims.joined(separator: ", ")) does not move to or from \(target.name.value)",
      reason:
        "it may be on the nodes' disks, and only volumes that are bound to one node are restored",
      remedy: "restore it yourself after each move, or list the claims under restore.exclude;"
        + " see docs/guides/failover-data.md", at: target.name.location, severity: .warning)
  }
}
