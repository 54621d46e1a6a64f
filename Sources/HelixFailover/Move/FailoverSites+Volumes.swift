import Foundation
import HelixApp
import HelixK3s
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec

/// The phases that move the data of node-bound volumes.
extension FailoverSites {
  /// The name with which a restore command is asked for its newest backup.
  private static let latestBackup = "latest"

  var restoresVolumes: Bool { target.target.restore != nil }

  /// Lists the objects of any site.
  private func objects(at name: String) async throws -> ClusterObjects {
    if let eks = try eksSite(name) { return try await eks.objects() }
    return try await loadSite(name).objects()
  }

  /// Returns the hosts for the phases at a site; those at EKS run on this machine and use none.
  private func hosts(of name: String) throws -> Site { hasEtcd(name) ? try loadSite(name) : home }

  func markOwnData(at name: String) async throws {
    let site = try loadSite(name)
    // An interrupted run may have restored a snapshot there.
    guard let server = site.firstServer, try await site.restoreMark() != .unpaused else { return }
    try await runner.apply(RestoreMark.change(to: .stopped, on: server), at: site)
  }

  func awaitsRestore(at name: String) async throws -> Bool {
    if let eks = try eksSite(name) { return try await eks.state().use != .restored }
    let site = try loadSite(name)
    do {
      return try await site.restoreMark() != nil
    } catch is Diagnostic {
      // A dead first server must not prevent a move. The others show whether workloads are paused.
      let objects = try? await site.objects()
      return objects?.pausable.contains { $0.resumePatch != nil } ?? false
    }
  }

  /// Marks a site whose etcd is about to be replaced, or removes an earlier mark if no volumes move.
  func markRestore(at site: Site) async throws {
    guard let server = site.firstServer else { return }
    if try await site.restoreMark() != nil || restoresVolumes {
      try await runner.apply(
        RestoreMark.change(to: restoresVolumes ? .unpaused : nil, on: server), at: site)
    }
  }

  func backUpVolumes(at name: String) async throws -> String {
    let (site, restore) = (try hosts(of: name), try requiredRestore())
    let backup = "helix-final-\(Int(Date().timeIntervalSince1970))"
    let objects = try await objects(at: name)
    guard !objects.volumes(for: restore).isEmpty || !restore.namespaces.isEmpty else {
      return backup
    }
    switch restore.method {
    case .velero:
      try await runner.apply(velero(objects).backup(named: backup), at: site)
      let saved = try await self.objects(at: name)
      try requireCoverage(saved, by: backup)
      if let obstacle = saved.obstacleToNamespaces(of: target.target, in: backup) { throw obstacle }
    case .commands(_, let command):
      try await run(command, "take backup \(backup)", backup, objects, at: name)
    }
    return backup
  }

  func pauseWorkloads(at name: String) async throws {
    let site = try loadSite(name)
    guard let mark = try await site.restoreMark(), mark != .paused else { return }
    if try await !site.isServed() {
      let servers = mark == .stopped ? site.servers : Array(site.servers.prefix(1))
      for server in servers {
        try await runner.apply(RestoreMark.start(server, isLast: server == servers.last), at: site)
      }
    }
    let pause = WorkloadPause(objects: try await site.objects())
    try await runner.apply(pause.first(for: requiredRestore()), at: site)
  }

  /// Pauses a drill's copy, unless its Velero would change the backups of production.
  func pauseDrill(at name: String) async throws {
    if let schedule = target.target.restore?.veleroSchedule,
      let problem = try await loadSite(name).objects().veleroProblem(
        in: schedule.namespace, for: .drill)
    {
      throw problem
    }
    try await pauseWorkloads(at: name)
  }

  func selectBackup(at name: String, recorded wanted: String?) async throws -> String {
    let (site, restore) = (try hosts(of: name), try requiredRestore())
    var objects = try await objects(at: name)
    if restore.veleroSchedule != nil, objects.api.isEKS || !objects.volumes(for: restore).isEmpty {
      try await runner.apply(velero(objects).readiness(for: wanted), at: site)
      objects = try await self.objects(at: name)
    }
    // Without volumes to restore, an earlier run may have recorded this name for Velero too.
    let isNewest = restore.veleroSchedule != nil && wanted == Self.latestBackup
    let coverage = try requireCoverage(objects, by: isNewest ? nil : wanted)
    ui.show(.volumes(coverage))
    return coverage.backup?.name ?? wanted ?? Self.latestBackup
  }

  func restoreVolumes(from backup: String, at name: String) async throws {
    if let eks = try eksSite(name) {
      return try await restoreNamespaces(backup, at: eks, stopping: nil)
    }
    let (site, restore) = (try loadSite(name), try requiredRestore())
    let objects = try await site.objects()
    if !objects.volumes(for: restore).isEmpty {
      switch restore.method {
      case .velero: try await restoreWithVelero(backup, objects, at: site)
      case .commands(let command, _):
        let replaced = try await replaceClaims(objects, at: site)
        try await run(command, "restore backup \(backup)", backup, replaced, at: name)
        let restored = try await site.objects()
        if let failure = restored.interference(with: restore) { throw failure }
        try requireBoundClaims(restored, restore)
      }
    }
    guard let server = site.firstServer else { return }
    try await runner.apply(RestoreMark.change(to: nil, on: server), at: site)
  }

  /// Velero waits for every restored pod with a volume to be scheduled (pkg/podvolume/restorer.go), also for those that
  /// need an elastic node.
  func restoreNamespaces(_ backup: String, at eks: EKSSite, stopping actors: [PausableObject]?)
    async throws
  {
    try await startElasticGroup(at: eks.name)
    try await eks.restore(backup, stopping: actors)
  }

  func resumeWorkloads(at site: String) async throws {
    try await resumeWorkloads(.all, at: site)
  }

  func resumeWorkloads(_ scope: WorkloadPause.Scope, at name: String) async throws {
    // Without a restore, only a taint can be left, and the servers remove it themselves within a minute.
    let objects = restoresVolumes ? try await objects(at: name) : try? await objects(at: name)
    guard let objects, let change = try WorkloadPause(objects: objects).resume(scope) else {
      return
    }
    try await runner.apply(change, at: hosts(of: name), skipsUnreachableHosts: true)
  }

  private func restoreWithVelero(
    _ backup: String, _ objects: ClusterObjects, at site: Site
  ) async throws {
    let restore = try requiredRestore()
    let continues =
      try velero(objects).canContinue(restoring: backup)
      && objects.interference(with: restore) == nil
    let current = continues ? objects : try await replaceClaims(objects, at: site)
    try await runner.apply(velero(current).restore(backup), at: site)
    let restored = try await site.objects()
    let phases = try velero(restored)
    if let failure = restored.interference(with: restore) ?? phases.failure(restoring: backup) {
      throw failure
    }
    try await runner.apply(phases.cleanup, at: site)
  }

  /// Returns the objects after the replacement.
  private func replaceClaims(_ objects: ClusterObjects, at site: Site) async throws
    -> ClusterObjects
  {
    let restore = try requiredRestore()
    // An earlier attempt may have removed the mark.
    if let server = site.firstServer, try await site.restoreMark() == nil {
      try await runner.apply(RestoreMark.change(to: .paused, on: server), at: site)
    }
    try await runner.apply(objects.claimReplacement(for: restore), at: site)
    let kept = objects.volumes(for: restore).flatMap { volume in
      volume.volumes.map { (claim: "\(volume.claim)", place: $0.place) }
    }
    ui.show(.keptVolumes(kept))
    return try await site.objects()
  }

  /// Runs a command from aws.yaml on this machine, with a temporary kubeconfig for the site.
  private func run(
    _ command: String, _ title: String, _ backup: String, _ objects: ClusterObjects, at name: String
  ) async throws {
    let site = try loadSite(name)
    let kubeconfig = URL(filePath: "\(StateFolder.path)/kubeconfig-restore").absoluteURL.path
    try? FileManager.default.removeItem(atPath: kubeconfig)
    defer { try? FileManager.default.removeItem(atPath: kubeconfig) }
    try await runner.apply(
      "fetch a kubeconfig for site \(name)", AdminKubeconfig(mergingInto: kubeconfig), at: site)
    let claims = objects.volumes(for: try requiredRestore()).map { "\($0.claim)" }
    let variables = [
      ("KUBECONFIG", kubeconfig), ("HELIX_SITE", name), ("HELIX_BACKUP", backup),
      ("HELIX_CLAIMS", claims.joined(separator: " ")),
    ].map { "export \($0)=\(shellQuoted($1))\n" }
    let change = PhaseChange(
      type: "volumes", title: title, host: .aws, fields: [FieldChange("command", after: command)],
      reason: "the command is configured in aws.yaml",
      instructions: [.run(titled: command, variables.joined() + command)], timeout: 86_400)
    try await runner.apply(change, at: site)
  }

  /// A claim gets its volume when the first pod mounts it, so an unbound claim cannot have been restored.
  private func requireBoundClaims(_ objects: ClusterObjects, _ restore: AWSSpec.Restore) throws {
    let unbound = objects.volumes(for: restore).filter { !$0.isBound }.map { "\($0.claim)" }
    guard !unbound.isEmpty else { return }
    throw Diagnostic(
      "the restore command did not restore \(unbound.joined(separator: ", "))",
      reason: "the command succeeded, but no pod has mounted "
        + (unbound.count == 1 ? "this claim" : "these claims"),
      remedy: "restore every claim in $HELIX_CLAIMS; or, to continue without their data, list the"
        + " claims under restore.exclude", at: target.target.name.location)
  }

  @discardableResult
  private func requireCoverage(_ objects: ClusterObjects, by backup: String?) throws
    -> VolumeCoverage
  {
    let coverage = VolumeCoverage(objects, target.target, backup: backup)
    if let obstacle = coverage.obstacle { throw obstacle }
    return coverage
  }

  private func velero(_ objects: ClusterObjects) throws -> VeleroPhases {
    let restore = try requiredRestore()
    guard let schedule = restore.veleroSchedule else { throw target.missingRestore }
    return VeleroPhases(
      objects: objects, schedule: schedule, volumes: objects.volumes(for: restore))
  }

  private func requiredRestore() throws -> AWSSpec.Restore {
    guard let restore = target.target.restore else { throw target.missingRestore }
    return restore
  }
}

extension FailoverTarget {
  /// The error for a pending restore that aws.yaml does not configure.
  var missingRestore: Diagnostic {
    Diagnostic(
      "a restore of volumes is pending, but target \(target.name.value) has no \"restore\"",
      reason: "without the restore, workloads would start with empty volumes",
      remedy: "add the restore settings that the move was started with", at: target.name.location)
  }
}
