package import HelixAWS
import HelixApp
package import HelixClusterRecord
import HelixModel
import HelixSpec
package import HelixVolumes

/// The description of a failover or failback that the operator approves.
package struct MoveOutline {
  /// The handling of the data in node-bound volumes.
  package enum Volumes: Equatable {
    /// The destination keeps its existing volume data.
    case kept
    /// The primary site keeps its existing volume data, and the target's is discarded.
    case discarded
    /// The data is left behind, because the target has no `restore` setting.
    case leftBehind
    /// The volumes are restored from a backup that the failover or failback takes.
    case finalBackup
    /// The volumes are restored from the named backup, or from the newest backup if the name is nil.
    case backup(String?)

    package var keepsDestinationData: Bool { self == .kept || self == .discarded }
  }

  package let target: FailoverTarget
  package let destination: SiteName
  package let situation: FailoverSituation
  package let origin: ClusterRecord.Origin
  package let volumes: Volumes
  /// The backup coverage of the active site's volumes; nil if the volumes cannot be listed, or do not move.
  package let coverage: VolumeCoverage?
  /// The names of the Linode pools.
  package let pools: [String]
  /// The other targets, stopped or active, whose DNS records will be reset to the primary site's addresses.
  package let targetsNeedingDNSReset: [SiteName]
  /// The warnings of `ClusterChecks`.
  var clusterWarnings: [Diagnostic] = []
  var hooks: [SiteHook] = []
  package var skipsChecks = false

  /// The descriptions of the hooks that the move runs.
  package var hookSteps: [String] {
    // While a volume restore is pending, only the destination's `HookMark` shows whether they have succeeded.
    let mayHaveRun = origin == .ownData && situation.record.isRestorePending
    return hooks.map { (mayHaveRun ? "unless it has succeeded, " : "") + $0.outlineStep }
  }

  /// The name of the existing backup to restore, if any.
  var backup: String? {
    guard case .backup(let name) = volumes else { return nil }
    return name ?? coverage?.backup?.name
  }

  /// Returns the time after which changes are lost; nil if the move saves the current data, or restores none.
  package func recoveryPoint(_ coverage: VolumeCoverage?) -> RecoveryPoint? {
    switch (origin, volumes) {
    case (.snapshot(let snapshot), _): RecoveryPoint(snapshot, coverage, target.target)
    case (_, .backup): RecoveryPoint(situation.record.snapshot, coverage, target.target)
    default: nil
    }
  }

  /// Whether the move completes a failover, and then backs up the volumes at the target.
  package var takesFirstBackup: Bool {
    destination != .home && target.target.restore != nil
      && (volumes != .kept || situation.record.destination == destination)
  }

  var warnings: [Diagnostic] {
    guard !volumes.keepsDestinationData else { return [] }
    let backupWarnings = backup == nil ? [] : coverage?.backupWarnings ?? []
    let found: [Diagnostic] = (coverage?.warnings ?? []) + clusterWarnings
    return found + backupWarnings
      + [unfinishedFailoverWarning].compactMap(\.self)
  }

  private var unfinishedFailoverWarning: Diagnostic? {
    let record = situation.record
    guard destination == .home, record.destination == record.place,
      record.discardsTarget(isRequested: true)
    else { return nil }
    return Diagnostic(
      "the failover to \(record.place) is incomplete, so the primary site may have newer data",
      reason: "this failback replaces the primary site's data with that of \(record.place)",
      remedy:
        "to keep the primary site's data, and lose anything written at \(record.place), add --discard-target",
      severity: .warning)
  }

  /// The number of failover and drill snapshots kept in each directory after a failback.
  package static let snapshotRetention = SiteSnapshots.retainedSnapshotCount
}

extension Failover {
  /// Builds the outline of a failover or failback for the operator to approve.
  ///
  /// - Throws: a `Failure` or `Diagnostic` if the failover or failback is impossible or unnecessary.
  func outline(
    to destination: SiteName, _ situation: FailoverSituation, isPlanned: Bool
  ) async throws -> MoveOutline {
    let origin = try origin(for: destination, situation, isPlanned: isPlanned)
    switch origin {
    case .snapshot(let snapshot), .volumes(_, let snapshot?): try snapshots.requireUsable(snapshot)
    case .neverLeft, .ownData, .beforeFailover, .lastSnapshot, .volumes: break
    }
    if destination != .home, origin != .ownData { try requireManifests() }
    if situation.record.beginsFailover(to: destination, from: origin) {
      ui.report(try await requireValidConfiguration())
      if situation.state == .running { try await requireSwitchableDNS() }
    }
    let volumes = try volumes(at: destination, situation.record, origin)
    let others = try situation.survey.evidence.targetsWithMachines
      .filter { $0 != destination && $0 != situation.record.drill }
      .filter { try FailoverTarget($0, in: home.inventory).hasDNSRecord(otherThanThatOf: target) }
    let checked = try await checkActiveSite(volumes, situation, destination: destination)
    let hooks = situation.record.hookSource(for: destination, from: origin).map {
      SiteHook.all(of: target.target, from: $0, to: destination, among: home.inventory.siteTargets)
    }
    return MoveOutline(
      target: target, destination: destination, situation: situation, origin: origin,
      volumes: volumes, coverage: checked.coverage,
      pools: home.inventory.primaryPools?.pools.map(\.name) ?? [], targetsNeedingDNSReset: others,
      clusterWarnings: checked.warnings, hooks: hooks ?? [], skipsChecks: choices.skipsChecks)
  }

  private func volumes(
    at destination: SiteName, _ record: ClusterRecord, _ origin: ClusterRecord.Origin
  ) throws -> MoveOutline.Volumes {
    let continuesRestore = record.restore.map { $0.source != destination } ?? false
    let resumesFailover =
      destination != .home && record.place == destination && record.destination != nil
    let volumes: MoveOutline.Volumes =
      switch origin {
      case .neverLeft: .kept
      case .beforeFailover: .discarded
      case .ownData where !continuesRestore:
        resumesFailover && target.target.restore == nil ? .leftBehind : .kept
      case .lastSnapshot where target.target.restore != nil: .finalBackup
      case .lastSnapshot: .leftBehind
      case .volumes(isFinal: true, _): .finalBackup
      case .snapshot where target.target.restore == nil && record.restore == nil: .leftBehind
      case .ownData, .snapshot, .volumes: .backup(choices.backup ?? record.restore?.backup)
      }
    if case .backup = volumes {
      guard target.target.restore != nil else {
        throw Failure(.refused, target.missingRestoreSettingsError)
      }
    } else if choices.backup != nil {
      throw Failure(.refused, unusedBackupOptionError)
    }
    return volumes
  }

  func requireManifests() throws {
    guard target.missingManifestErrors.isEmpty else {
      throw Failure(.refused, target.missingManifestErrors)
    }
  }

  var unusedBackupOptionError: Diagnostic {
    Diagnostic(
      "--backup has no effect here",
      reason: target.target.restore == nil
        ? "target \(name) has no \"restore\" in aws.yaml"
        : "this move takes a final backup, or resumes a site with its own data",
      remedy: "omit --backup")
  }

  /// Returns the backup coverage of the active site's volumes and the warnings of `ClusterChecks`.
  ///
  /// - Throws: a `Failure` if a check finds an error, or if the backup to restore does not cover the volumes.
  func checkActiveSite(
    _ volumes: MoveOutline.Volumes, _ situation: FailoverSituation, destination: SiteName
  ) async throws -> (coverage: VolumeCoverage?, warnings: [Diagnostic]) {
    let record = situation.record
    // A failure to list the volumes does not block a failover, because the destination checks the backup again.
    guard volumes != .kept, !record.isRestorePending,
      let objects = try? await situation.survey.objects(at: record.place, home)
    else { return (nil, []) }
    let coverage: VolumeCoverage
    var findings: [Diagnostic] = []
    if case .backup(let name) = volumes {
      coverage = VolumeCoverage(objects, target.target, backup: name)
      if let problem = coverage.restoreProblem
        ?? objects.namespaceRestoreProblem(of: target.target, in: coverage.backup?.name)
      {
        findings.append(problem)
      }
    } else {
      coverage = VolumeCoverage(objects, target.target, backup: nil)
    }
    // Once the record makes the active site stop, a refusal would leave no site running.
    if destination != .home, destination != record.place, record.stage == .serving {
      let checks = ClusterChecks(
        objects: objects, target: target, inventory: home.inventory, backup: coverage.backup?.name,
        nodeLabels: home.nodeLabels(at: target))
      findings += checks.findings
    }
    guard findings.allSatisfy({ $0.severity != .error }) else { throw Failure(.refused, findings) }
    return (coverage, findings)
  }
}
