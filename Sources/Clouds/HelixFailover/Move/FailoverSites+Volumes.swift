import FoundationEssentials
import HelixAWS
import HelixApp
import HelixClusterRecord
import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import HelixVolumes

/// The phases that move the data of node-bound volumes.
extension FailoverSites {
  /// The backup name that makes a restore command use its newest backup.
  private static let latestBackupAlias = "latest"
  private static let finalBackupPrefix = "helix-final-"

  var restoresVolumes: Bool { target.target.restore != nil }

  func objects(at name: SiteName) async throws -> ClusterObjects {
    try await home.platform(of: name).objects()
  }

  func markVolumeRestorePending(at name: SiteName) async throws {
    let site = try loadSite(name)
    // Keep an existing `unpaused` restore mark. It indicates that an interrupted run may already have restored an etcd
    // snapshot at this site.
    guard let server = site.firstServer, try await site.restoreMark() != .unpaused else { return }
    try await runner.apply(RestoreMark.change(to: .stopped, on: server), at: site)
  }

  func awaitsRestore(at name: SiteName) async throws -> Bool {
    try await home.platform(of: name).awaitsRestore()
  }

  /// Writes the `RestoreMark` file at a site before its etcd data is replaced.
  ///
  /// If the failover or failback does not include volumes, any earlier mark is removed instead.
  func markRestore(at site: Site) async throws {
    guard let server = site.firstServer else { return }
    let earlier = try await site.restoreMark()
    guard earlier != nil || restoresVolumes else { return }
    let mark: RestoreMark = earlier?.isPending == true ? .unpaused : .intended
    try await runner.apply(
      RestoreMark.change(to: restoresVolumes ? mark : nil, on: server), at: site)
  }

  /// Removes the mark of a restore that was interrupted before it replaced the etcd data.
  func removeUnusedRestoreMark(at site: Site) async throws {
    guard let server = site.firstServer, (try? await site.restoreMark()) == .intended else {
      return
    }
    try await runner.apply(RestoreMark.change(to: nil, on: server), at: site)
  }

  func backUpVolumes(at name: SiteName) async throws -> String {
    let backup = "\(Self.finalBackupPrefix)\(Int(Date().timeIntervalSince1970))"
    let (objects, restore) = (try await objects(at: name), try requiredRestore())
    guard objects.volumes(for: restore).isEmpty, restore.namespaces.isEmpty else {
      try await takeBackup(backup, of: objects, at: name)
      return backup
    }
    // The move restores nothing from this backup, so a failure must not block it.
    try await runner.runBestEffort(
      "no final backup was taken at \(name)", remedy: "check the backup settings in aws.yaml"
    ) { try await takeBackup(backup, of: objects, at: name, isOptional: true) }
    return backup
  }

  /// Takes the first backup at the new active site, so that the next move does not restore another site's data.
  func backUpAfterMove(at name: SiteName) async throws {
    guard restoresVolumes else { return }
    ui.note("\nTraffic now goes to site \(name). Taking a backup there.\n")
    try await runner.runBestEffort(
      "no backup was taken at \(name) after the move", remedy: "take one with your backup tool"
    ) {
      let objects = try await objects(at: name)
      // Velero skips the volumes of pods that are not running yet, and such a backup would become the newest.
      if let wait = try? veleroPhases(objects).runningPodsPhase {
        try await runner.apply(wait, at: home.platform(of: name).hosts())
      }
      try await takeBackup(
        "helix-after-\(Int(Date().timeIntervalSince1970))", of: objects, at: name)
    }
  }

  private func takeBackup(
    _ backup: String, of objects: ClusterObjects, at name: SiteName, isOptional: Bool = false
  ) async throws {
    let restore = try requiredRestore()
    switch restore.method {
    case .velero:
      let phase = try veleroPhases(objects).backup(named: backup, isOptional: isOptional)
      try await runner.apply(phase, at: home.platform(of: name).hosts())
      let saved = try await self.objects(at: name)
      let phaseName = saved.velero.backups.first { $0.name.name == backup }?.phase
      if let phaseName, !VeleroObjects.finalPhases.contains(phaseName) {
        throw Diagnostic("Velero has stopped making progress with backup \(backup)")
      }
      let coverage = VolumeCoverage(saved, target.target, backup: backup)
      if let problem = coverage.restoreProblem ?? coverage.backupProblem
        ?? saved.namespaceRestoreProblem(of: target.target, in: backup)
      {
        throw problem
      }
      ui.report(coverage.backupWarnings)
    case .commands(_, let command):
      // After a move, the optional claims have no data yet, so their newest backup would be empty.
      let optional =
        backup.hasPrefix(Self.finalBackupPrefix) ? objects.optionalClaims(for: restore) : []
      guard !objects.volumes(for: restore).isEmpty || !optional.isEmpty else { return }
      try await run(
        command, "take backup \(backup)", backup, objects, at: name, optionalClaims: optional)
    }
  }

  func isEveryClaimBackedUp(at name: SiteName, by backup: String?) async -> Bool {
    guard let objects = try? await objects(at: name) else { return false }
    return VolumeCoverage(objects, target.target, backup: backup).coversEveryClaim
  }

  func pauseWorkloads(at name: SiteName) async throws {
    let site = try loadSite(name)
    guard let mark = try await site.restoreMark(), mark != .paused else { return }
    if try await !site.isAPIReady() {
      let servers = mark == .stopped ? site.servers : Array(site.servers.prefix(1))
      for server in servers {
        try await runner.apply(
          RestoreMark.startK3sPhase(on: server, isLast: server == servers.last), at: site)
      }
    }
    let pause = WorkloadPause(objects: try await site.objects(), target: target.target)
    try await pauseWebhooks(among: pause.objects, at: site)
    try await runner.apply(pause.initialPausePhase(for: requiredRestore()), at: site)
  }

  func selectBackup(at name: SiteName, recorded wanted: String?) async throws -> String {
    let (site, restore) = (try home.platform(of: name).hosts(), try requiredRestore())
    var objects = try await objects(at: name)
    if objects.needsBackup(for: restore) { try await require(at: name) { $0.nodePhase } }
    if restore.veleroSchedule != nil, objects.needsBackup(for: restore) {
      try await runner.apply(veleroPhases(objects).readinessPhase(for: wanted), at: site)
      objects = try await self.objects(at: name)
    }
    // For Velero, treat "latest" as the newest backup. An earlier run may have recorded that name if it had no volumes
    // to restore.
    let isNewest = restore.veleroSchedule != nil && wanted == Self.latestBackupAlias
    let coverage = VolumeCoverage(
      objects, target.target, backup: isNewest ? nil : wanted, isFailback: name == .home)
    if let restoreProblem = coverage.restoreProblem { throw restoreProblem }
    ui.show(.volumes(coverage))
    ui.report(coverage.backupWarnings)
    selectedCoverage = coverage
    return coverage.backup?.name ?? wanted ?? Self.latestBackupAlias
  }

  func restoreVolumes(from backup: String, at name: SiteName) async throws {
    try await home.platform(of: name).restoreVolumes(from: backup, in: self)
  }

  func resumeWorkloads(at site: SiteName) async throws {
    try await resumeWorkloads(.all, at: site)
  }

  func resumeWorkloads(_ scope: WorkloadPause.Scope, at name: SiteName) async throws {
    // Ignore listing errors if a move without volumes is aborted. In that case, only the failover taint can remain, and
    // the servers remove it within a minute.
    let mayBePaused = restoresVolumes || outline?.origin != .neverLeft
    let listed = mayBePaused ? try await objects(at: name) : try? await objects(at: name)
    guard let listed else { return }
    let site = try home.platform(of: name).hosts()
    let current = try await resumeWebhooks(scope, among: listed, at: name)
    guard let change = try WorkloadPause(objects: current).resume(scope) else { return }
    try await runner.apply(change, at: site, skipsUnreachableHosts: true)
  }

  /// Runs the backup or restore command from aws.yaml.
  func run(
    _ command: String, _ title: String, _ backup: String, _ objects: ClusterObjects,
    at name: SiteName, optionalClaims: [ObjectName] = []
  ) async throws {
    let claims = objects.volumes(for: try requiredRestore()).map { "\($0.claim)" }
    let variables: [(String, String)] = [
      ("HELIX_SITE", name.rawValue), ("HELIX_BACKUP", backup),
      ("HELIX_CLAIMS", claims.joined(separator: " ")),
      ("HELIX_OPTIONAL_CLAIMS", optionalClaims.map(\.description).joined(separator: " ")),
    ]
    try await run(
      LocalCommand(
        type: "volumes", title: title, command: command, variables: variables, timeout: 86_400),
      at: name)
  }

  func veleroPhases(_ objects: ClusterObjects) throws -> VeleroPhases {
    let restore = try requiredRestore()
    guard let schedule = restore.veleroSchedule else { throw target.missingRestoreSettingsError }
    return VeleroPhases(
      objects: objects, schedule: schedule, volumes: objects.volumes(for: restore))
  }

  func requiredRestore() throws -> AWSSpec.Restore {
    guard let restore = target.target.restore else { throw target.missingRestoreSettingsError }
    return restore
  }
}

extension FailoverTarget {
  /// The error reported if a restore is pending but the target has no `restore` setting in aws.yaml.
  var missingRestoreSettingsError: Diagnostic {
    Diagnostic(
      "a restore of volumes is pending, but target \(target.name.value) has no \"restore\"",
      reason: "without the restore, workloads would start with empty volumes",
      remedy: "add the restore settings that the move was started with", at: target.name.location)
  }
}
