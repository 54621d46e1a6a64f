import HelixApp
import HelixK3s
import HelixK3sOps
import HelixLinode
import HelixModel
import HelixRun
import HelixSpec

/// Runs each phase of a move as one apply, without prompting: the user has approved the whole move.
final class FailoverSites: ClusterSites {
  let home: Site
  /// The target named on the command line, whose checks, restore and DNS record are used.
  let target: FailoverTarget
  let ui: any FailoverInterface
  private let choices: FailoverChoices
  private let snapshots: SiteSnapshots
  private let held: HeldRecord
  private let parent: ApplyRun.Parent
  private var completed: FailoverNotice.Phases = []
  private var started: ContinuousClock.Instant

  init(_ failover: Failover, _ held: HeldRecord, started: ContinuousClock.Instant) throws {
    home = failover.home
    target = failover.target
    choices = failover.choices
    ui = failover.ui
    snapshots = failover.snapshots
    self.held = held
    self.started = started
    parent = ApplyRun.Parent(
      record: try RunRecord(), permit: { try await held.check() })
  }

  /// The completed phases and their durations, which add up to the time since the start.
  var phases: FailoverNotice.Phases {
    let elapsed = Int((ContinuousClock.now - started).components.seconds)
    return completed + [("checks between phases", completed.reduce(elapsed) { $0 - $1.seconds })]
  }

  /// Applies an operation at a site; nil applies the role.
  func apply(
    _ title: String, _ operation: (any ClusterOperation)?, at site: Site,
    role: RoleSpec = K3sRole.role, skipsUnreachableHosts: Bool = false
  ) async throws {
    ui.note("\n== \(title)\n")
    let start = ContinuousClock.now
    var run = ApplyRun("failover", operation, settings: home.settings, ui: ui)
    run.settings.request.inventory = site.path
    run.settings.request.playbooks = [role.name]
    run.settings.autoApprove = true
    // The check of the active site would refuse the move that changes it.
    run.settings.catalogue.preflights = []
    run.parent = parent
    run.parent?.skipsUnreachableHosts = skipsUnreachableHosts
    do {
      try await run.run()
    } catch {
      // Reported now, because the cleanup after a failure prints its own plans.
      guard let failure = Failure(classifying: error) else { throw error }
      ui.report(failure.diagnostics)
      throw Failure(failure.status)
    }
    completed.append((title, Int((ContinuousClock.now - start).components.seconds)))
  }

  /// Runs work that the move does not depend on, and reports its failure as a warning.
  private func attempt(
    _ summary: String, remedy: String, _ work: () async throws -> Void
  ) async throws {
    do {
      try await work()
    } catch {
      guard let failure = Failure(classifying: error), failure.status != .interrupted else {
        throw error
      }
      let reason = failure.diagnostics.first.map { $0.reason ?? $0.summary }
      ui.report([
        Diagnostic(
          summary, reason: reason ?? "see the error above", remedy: remedy, severity: .warning)
      ])
    }
  }

  func loadSite(_ site: String) throws -> Site {
    site == ClusterRecord.home ? home : try Site(home.hostsFile(of: site).path, home.settings)
  }

  func failoverTarget(_ name: String) throws -> FailoverTarget {
    try FailoverTarget(name, in: home.inventory)
  }

  /// The names of the targets that can have machines.
  var ec2Targets: [String] {
    (home.inventory.aws?.targets ?? []).filter { $0.platform == .ec2 }.map(\.name.value)
  }

  private func startMachines(
    of site: String, for purpose: TargetHostsFile.Purpose
  ) async throws {
    let wereStopped = try await home.machines(of: site).stopped > 0
    try await apply(
      "start the instances of \(site)", StartMachines(target: failoverTarget(site)), at: home)
    var machines = try await home.machines(of: site).all
    if !machines.allSatisfy(\.isSetUp) {
      try await apply(
        "wait for the SSH host keys of \(site)", AwaitHostKeys(target: failoverTarget(site)),
        at: home)
      try await apply(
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
    guard site == ClusterRecord.home else {
      return try await startMachines(of: site, for: .failover)
    }
    try await logIn(to: site)
    let present = await held.record.place
    // Servers that could not read the record may still be running with stale data.
    if present != ClusterRecord.home { try await stop(ClusterRecord.home, movedTo: present) }
  }

  func install(at site: String) async throws {
    try await apply("install k3s at site \(site)", InstallFirstServer(), at: loadSite(site))
  }

  func verify(_ snapshot: ClusterRecord.Snapshot, at site: String) async throws {
    guard try !snapshots.requireUsable(snapshot) else { return }
    try await apply(
      "verify snapshot \(snapshot.name)", VerifySnapshot(snapshot: snapshot), at: loadSite(site))
  }

  func saveLastSnapshot(at site: String) async throws -> ClusterRecord.Snapshot {
    let before = try snapshots.newest(of: site)
    let name = site == ClusterRecord.home ? "failover" : "back"
    try await apply(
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
    if site == ClusterRecord.home {
      try await apply(
        "stop k3s at the primary site",
        FenceSite(movedTo: destination, generation: held.record.number),
        at: home,
        skipsUnreachableHosts: true)
    } else {
      try await apply(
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
    try await apply(
      "restore snapshot \(snapshot.name)",
      RestoreSiteData(snapshot: snapshot, disablesScheduler: disablesScheduler), at: loadSite(site))
  }

  func start(_ site: String) async throws {
    try await apply(
      "allow k3s to start at site \(site)", FenceSite(movedTo: nil, generation: held.record.number),
      at: loadSite(site),
      skipsUnreachableHosts: true)
    try await apply("start k3s", StartRestoredServer(), at: loadSite(site))
  }

  func join(_ site: String) async throws {
    try await apply(
      "join the remaining nodes", nil, at: loadSite(site), skipsUnreachableHosts: true)
  }

  func deletePoolMachines(runningAt target: String) async throws {
    guard home.inventory.linode != nil else { return }
    try await attempt(
      "the instances of the Linode pools were not deleted, and are still billed",
      remedy: "fix the cause, then run: helix-infra failover apply \(target)"
    ) {
      try await apply(
        "delete the instances of the Linode pools", DeletePoolMachines(), at: loadSite(target),
        skipsUnreachableHosts: true)
    }
  }

  func resumePools() async throws {
    guard home.inventory.linode != nil else { return }
    try await attempt(
      "the Linode pools were not resumed",
      remedy: "fix the cause, then apply a playbook with the role \(LinodePoolRole.role.name)"
    ) {
      try await apply(
        "resume the Linode pools", nil, at: home, role: LinodePoolRole.role,
        skipsUnreachableHosts: true)
    }
  }

  func terminateMachines(except site: String) async throws {
    for name in ec2Targets where name != site { try await terminateMachines(of: name) }
  }

  func terminateMachines(of name: String) async throws {
    try await apply(
      "terminate the instances of \(name)", TerminateMachines(target: failoverTarget(name)),
      at: home)
    home.hostsFile(of: name).remove()
  }

  /// Saves a snapshot after a failback, or the next failover would restore one from before the last.
  func completeFailback() async throws {
    try await attempt(
      "no snapshot was saved after the failback", remedy: "save one: helix-infra etcd save"
    ) {
      try await apply(
        "save a snapshot", SaveSnapshot(name: "after-failback", copyDirectory: nil), at: home,
        skipsUnreachableHosts: true)
    }
    try await attempt(
      "old snapshots of failovers and drills were not deleted",
      remedy: "allow s3:DeleteObject in the bucket, or delete them yourself"
    ) { try snapshots.prune(targets: ec2Targets) }
  }

  func drill(_ snapshot: ClusterRecord.Snapshot, at site: String) async throws {
    // Clean up after an earlier drill.
    try await terminateMachines(except: ClusterRecord.home)
    (completed, started) = ([], .now)
    try await startMachines(of: site, for: .drill)
    try await verify(snapshot, at: site)
    try await restore(snapshot, at: site, disablesScheduler: true)
    try await apply("start k3s", StartRestoredServer(), at: loadSite(site))
    try await apply(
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
    try await apply(
      "run health checks on the drill cluster",
      CheckTarget(target: failoverTarget(site), addresses: addresses(of: site)),
      at: home)
  }
}
