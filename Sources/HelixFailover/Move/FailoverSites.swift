import HelixApp
import HelixK3s
import HelixK3sOps
import HelixModel
import HelixRun
import HelixSpec

/// The phases of a move at the real sites.
final class FailoverSites: ClusterSites {
  let home: Site
  /// The target named on the command line, whose checks, restore and DNS record are used.
  let target: FailoverTarget
  let ui: any FailoverInterface
  private let choices: FailoverChoices
  private let snapshots: SiteSnapshots
  private let held: HeldRecord
  let runner: PhaseRunner

  init(_ failover: Failover, _ held: HeldRecord, started: ContinuousClock.Instant) throws {
    home = failover.home
    target = failover.target
    choices = failover.choices
    ui = failover.ui
    snapshots = failover.snapshots
    self.held = held
    runner = try PhaseRunner(home.settings, ui, started: started)
    runner.permit = { try await held.check() }
  }

  func loadSite(_ site: String) throws -> Site {
    site == ClusterRecord.home ? home : try Site(home.hostsFile(of: site).path, home.settings)
  }

  func failoverTarget(_ name: String) throws -> FailoverTarget {
    try FailoverTarget(name, in: home.inventory)
  }

  /// The names of the targets that can be the active site.
  var siteTargets: [String] { home.inventory.siteTargets.map(\.name.value) }

  /// Returns nil for the primary site and for an EC2 target.
  func eksSite(_ site: String) throws -> EKSSite? {
    hasEtcd(site) ? nil : EKSSite(target: try failoverTarget(site), home: home, runner: runner)
  }

  func hasEtcd(_ site: String) -> Bool { !home.inventory.isEKS(site) }

  private func startMachines(
    of site: String, for purpose: TargetHostsFile.Purpose
  ) async throws {
    let wereStopped = try await home.machines(of: site).stopped > 0
    try await runner.apply(
      "start the instances of \(site)", StartMachines(target: failoverTarget(site)), at: home)
    var machines = try await home.machines(of: site).all
    if !machines.allSatisfy(\.isSetUp) {
      try await runner.apply(
        "wait for the SSH host keys of \(site)", AwaitHostKeys(target: failoverTarget(site)),
        at: home)
      try await runner.apply(
        "assign node names to the instances of \(site)", NameMachines(target: failoverTarget(site)),
        at: home)
      machines = try await home.machines(of: site).all
    }
    try home.hostsFile(of: site).write(machines, for: purpose)
    // sshd is running by the time a new machine prints its keys, but a restarted machine is still booting.
    try await logIn(to: site, within: wereStopped ? .seconds(300) : .zero)
  }

  /// Verifies that this machine can log in to every server of a site.
  private func logIn(to site: String, within limit: Duration = .zero) async throws {
    let deadline = ContinuousClock.now + limit
    var failures = try await loadSite(site).survey().status.unreachableServers
    while !failures.isEmpty, ContinuousClock.now < deadline {
      try await Task.sleep(for: .seconds(5))
      failures = try await loadSite(site).survey().status.unreachableServers
    }
    guard !failures.isEmpty else { return }
    let advice = Diagnostic(
      "cannot log in to the servers of \(site); nothing was stopped",
      reason: "the servers accept SSH only from the networks under \"allow\" in aws.yaml, and"
        + " only with the authorized-keys that were set when they were created",
      remedy:
        "add your network to \"allow\", or load one of those keys with ssh-add; then run the command again"
    )
    throw Failure(.refused, failures + (site == ClusterRecord.home ? [] : [advice]))
  }

  // MARK: - Steps of a move

  func prepare(_ site: String) async throws {
    if let eks = try eksSite(site) {
      let record = await held.record
      return try await eks.start(resuming: [record.place, record.restore?.source].contains(site))
    }
    guard site == ClusterRecord.home else {
      return try await startMachines(of: site, for: .failover)
    }
    try await logIn(to: site)
    let present = await held.record.place
    // Servers that could not read the record may still be running with stale data.
    if present != ClusterRecord.home { try await stop(ClusterRecord.home, movedTo: present) }
  }

  func install(at site: String) async throws {
    if let eks = try eksSite(site) { return try await eks.install() }
    try await runner.apply("install k3s at site \(site)", InstallFirstServer(), at: loadSite(site))
  }

  func verify(_ snapshot: ClusterRecord.Snapshot, at site: String) async throws {
    guard try !snapshots.requireUsable(snapshot) else { return }
    try await runner.apply(
      "verify snapshot \(snapshot.name)", VerifySnapshot(snapshot: snapshot), at: loadSite(site))
  }

  func saveLastSnapshot(at site: String) async throws -> ClusterRecord.Snapshot {
    let before = try snapshots.newest(of: site)
    let name = site == ClusterRecord.home ? "failover" : "back"
    try await runner.apply(
      "save a final snapshot", SaveSnapshot(name: name, copyDirectory: nil),
      at: loadSite(site))
    guard let newest = try snapshots.newest(of: site), newest != before,
      newest.name.hasPrefix("\(name)-")
    else {
      throw Diagnostic(
        "k3s saved the final snapshot but did not upload it to S3; nothing was stopped",
        reason: "newest snapshot in S3: \(before?.name ?? "none")",
        remedy: "check the upload error: helix-infra status"
          + (site == ClusterRecord.home ? "" : " -i \(shellQuoted(home.hostsFile(of: site).path))"))
    }
    return newest
  }

  func keep(_ snapshot: ClusterRecord.Snapshot) async throws -> ClusterRecord.Snapshot {
    try snapshots.keep(snapshot)
  }

  func stop(_ site: String, movedTo destination: String) async throws {
    if let eks = try eksSite(site) { return try await eks.stop() }
    if site == ClusterRecord.home {
      try await runner.apply(
        "stop k3s at the primary site",
        FenceSite(movedTo: destination, generation: held.record.number),
        at: home,
        skipsUnreachableHosts: true)
    } else {
      try await runner.apply(
        "stop the instances of \(site)", StopMachines(target: failoverTarget(site)), at: home)
    }
  }

  func restore(_ snapshot: ClusterRecord.Snapshot, at site: String) async throws {
    try await restore(snapshot, at: site, disablesScheduler: restoresVolumes)
  }

  private func restore(
    _ snapshot: ClusterRecord.Snapshot, at site: String, disablesScheduler: Bool
  ) async throws {
    try await markRestore(at: loadSite(site))
    try await runner.apply(
      "restore snapshot \(snapshot.name)",
      RestoreSiteData(snapshot: snapshot, disablesScheduler: disablesScheduler), at: loadSite(site))
  }

  func start(_ site: String) async throws {
    try await runner.apply(
      "allow k3s to start at site \(site)", FenceSite(movedTo: nil, generation: held.record.number),
      at: loadSite(site),
      skipsUnreachableHosts: true)
    try await runner.apply("start k3s", StartRestoredServer(), at: loadSite(site))
  }

  func join(_ site: String) async throws {
    try await runner.apply(
      "join the remaining nodes", nil, at: loadSite(site), skipsUnreachableHosts: true)
  }

  func terminateMachines(except site: String) async throws {
    for name in siteTargets where name != site { try await terminateMachines(of: name) }
  }

  func terminateMachines(of name: String) async throws {
    if let eks = try eksSite(name) { return try await eks.cleanUp() }
    try await runner.apply(
      "terminate the instances of \(name)", TerminateMachines(target: failoverTarget(name)),
      at: home)
    home.hostsFile(of: name).remove()
  }

  /// Saves a snapshot after a failback, or the next failover would restore one from before the last.
  func completeFailback() async throws {
    // The newest backup is from EKS, and has only some namespaces.
    if !hasEtcd(target.target.name.value) {
      try await runner.attempt(
        "no backup was taken after the failback", remedy: "take one from the schedule with velero"
      ) { _ = try await backUpVolumes(at: ClusterRecord.home) }
    }
    try await runner.attempt(
      "no snapshot was saved after the failback", remedy: "save one: helix-infra etcd save"
    ) {
      try await runner.apply(
        "save a snapshot", SaveSnapshot(name: "after-failback", copyDirectory: nil), at: home,
        skipsUnreachableHosts: true)
    }
    try await runner.attempt(
      "old snapshots of failovers and drills were not deleted",
      remedy: "allow s3:DeleteObject in the bucket, or delete them yourself"
    ) { try snapshots.prune(targets: siteTargets) }
  }

  func drill(_ snapshot: ClusterRecord.Snapshot, at site: String) async throws {
    // Clean up after an earlier drill.
    try await terminateMachines(except: ClusterRecord.home)
    runner.restartTiming()
    if let eks = try eksSite(site) { return try await drill(at: eks) }
    try await startMachines(of: site, for: .drill)
    try await verify(snapshot, at: site)
    try await restore(snapshot, at: site, disablesScheduler: true)
    try await runner.apply("start k3s", StartRestoredServer(), at: loadSite(site))
    try await runner.apply(
      "stop workloads that could affect production",
      IsolateCopy(
        others: target.target.quiet.map(\.value),
        keepsVelero: target.target.restore?.veleroSchedule != nil),
      at: loadSite(site))
    if restoresVolumes { try await pauseDrill(at: site) }
    try await join(site)
    if restoresVolumes {
      try await restoreVolumes(from: selectBackup(at: site, recorded: choices.backup), at: site)
      try await resumeWorkloads(.drill, at: site)
    }
    try await runner.apply(
      "run health checks on the drill cluster",
      CheckTarget(
        target: failoverTarget(site), addresses: home.addresses(of: failoverTarget(site))),
      at: home)
  }

  /// A drill cannot disable the scheduler of EKS, so it needs the primary site's workloads to know what to leave out.
  private func drill(at eks: EKSSite) async throws {
    let production = try await home.objects()
    try await eks.start(resuming: false)
    try await eks.install()
    if let problem = try await eks.objects().veleroProblem(in: eks.veleroNamespace, for: .drill) {
      throw problem
    }
    let backup = try await selectBackup(at: eks.name, recorded: choices.backup)
    try await restoreNamespaces(backup, at: eks, stopping: eks.target.actors(among: production))
    try await runner.apply(
      "run health checks on the drill cluster",
      CheckTarget(target: eks.target, addresses: home.addresses(of: eks.target)), at: home)
  }
}
