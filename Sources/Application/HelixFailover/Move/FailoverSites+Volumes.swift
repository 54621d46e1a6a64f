import Foundation
import HelixApp
import HelixK3s
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec

/// The phases that move the data of node-bound volumes.
extension FailoverSites {
  /// The backup name that makes a restore command use its newest backup.
  private static let latestBackupAlias = "latest"

  var restoresVolumes: Bool { target.target.restore != nil }

  private func objects(at name: SiteName) async throws -> ClusterObjects {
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
    if try await site.restoreMark() != nil || restoresVolumes {
      try await runner.apply(
        RestoreMark.change(to: restoresVolumes ? .unpaused : nil, on: server), at: site)
    }
  }

  func backUpVolumes(at name: SiteName) async throws -> String {
    let (site, restore) = (try home.platform(of: name).hosts(), try requiredRestore())
    let backup = "helix-final-\(Int(Date().timeIntervalSince1970))"
    let objects = try await objects(at: name)
    guard !objects.volumes(for: restore).isEmpty || !restore.namespaces.isEmpty else {
      return backup
    }
    switch restore.method {
    case .velero:
      try await runner.apply(veleroPhases(objects).backup(named: backup), at: site)
      let saved = try await self.objects(at: name)
      try requireCoverage(saved, by: backup)
      if let restoreProblem = saved.namespaceRestoreProblem(of: target.target, in: backup) {
        throw restoreProblem
      }
    case .commands(_, let command):
      try await run(command, "take backup \(backup)", backup, objects, at: name)
    }
    return backup
  }

  func pauseWorkloads(at name: SiteName) async throws {
    let site = try loadSite(name)
    guard let mark = try await site.restoreMark(), mark != .paused else { return }
    if try await !site.isAPIReady() {
      let servers = mark == .stopped ? site.servers : Array(site.servers.prefix(1))
      for server in servers {
        try await runner.apply(RestoreMark.start(server, isLast: server == servers.last), at: site)
      }
    }
    let pause = WorkloadPause(objects: try await site.objects())
    try await runner.apply(pause.initialPausePhase(for: requiredRestore()), at: site)
  }

  func selectBackup(at name: SiteName, recorded wanted: String?) async throws -> String {
    let (site, restore) = (try home.platform(of: name).hosts(), try requiredRestore())
    var objects = try await objects(at: name)
    if restore.veleroSchedule != nil, objects.needsBackup(for: restore) {
      try await runner.apply(veleroPhases(objects).readinessPhase(for: wanted), at: site)
      objects = try await self.objects(at: name)
    }
    // For Velero, treat "latest" as the newest backup. An earlier run may have recorded that name if it had no volumes
    // to restore.
    let isNewest = restore.veleroSchedule != nil && wanted == Self.latestBackupAlias
    let coverage = try requireCoverage(objects, by: isNewest ? nil : wanted)
    ui.show(.volumes(coverage))
    return coverage.backup?.name ?? wanted ?? Self.latestBackupAlias
  }

  func restoreVolumes(from backup: String, at name: SiteName) async throws {
    try await home.platform(of: name).restoreVolumes(from: backup, in: self)
  }

  func resumeWorkloads(at site: SiteName) async throws {
    try await resumeWorkloads(.all, at: site)
  }

  func resumeWorkloads(_ scope: WorkloadPause.Scope, at name: SiteName) async throws {
    // Ignore listing errors if no volumes are restored. In that case, only the failover taint can remain, and the
    // servers remove it within a minute.
    let objects = restoresVolumes ? try await objects(at: name) : try? await objects(at: name)
    guard let objects, let change = try WorkloadPause(objects: objects).resume(scope) else {
      return
    }
    try await runner.apply(change, at: home.platform(of: name).hosts(), skipsUnreachableHosts: true)
  }

  /// Runs a command from aws.yaml on this machine, with a temporary kubeconfig for the site.
  func run(
    _ command: String, _ title: String, _ backup: String, _ objects: ClusterObjects,
    at name: SiteName
  ) async throws {
    let site = try loadSite(name)
    let kubeconfig = URL(filePath: "\(StateDirectory.path)/kubeconfig-restore").absoluteURL.path
    try? FileManager.default.removeItem(atPath: kubeconfig)
    defer { try? FileManager.default.removeItem(atPath: kubeconfig) }
    try await runner.apply(
      "fetch a kubeconfig for site \(name)", AdminKubeconfig(mergingInto: kubeconfig), at: site)
    let claims = objects.volumes(for: try requiredRestore()).map { "\($0.claim)" }
    let variables = [
      ("KUBECONFIG", kubeconfig), ("HELIX_SITE", name.rawValue), ("HELIX_BACKUP", backup),
      ("HELIX_CLAIMS", claims.joined(separator: " ")),
    ].map { "export \($0)=\(shellQuoted($1))\n" }
    let change = PhaseChange(
      type: "volumes", title: title, host: .aws, fields: [FieldChange("command", after: command)],
      reason: "the command is configured in aws.yaml",
      instructions: [.run(titled: command, variables.joined() + command)], timeout: 86_400)
    try await runner.apply(change, at: site)
  }

  @discardableResult
  private func requireCoverage(_ objects: ClusterObjects, by backup: String?) throws
    -> VolumeCoverage
  {
    let coverage = VolumeCoverage(objects, target.target, backup: backup)
    if let restoreProblem = coverage.restoreProblem { throw restoreProblem }
    return coverage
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
