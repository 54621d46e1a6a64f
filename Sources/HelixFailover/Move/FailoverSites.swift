import HelixApp
import HelixK3s
import HelixK3sOps
import HelixModel
import HelixRun

/// Runs each phase of a move as one apply, without prompting: the user has approved the whole move.
final class FailoverSites: ClusterSites {
  private let home: Site
  /// The target named on the command line, whose checks and DNS record are used.
  private let target: FailoverTarget
  private let snapshots: SiteSnapshots
  private let held: HeldRecord
  private let settings: RunSettings
  private let ui: any ApplyInterface
  private let parent: ApplyRun.Parent
  /// The completed phases and their durations.
  private(set) var phases: FailoverNotice.Phases = []

  init(
    _ home: Site, _ target: FailoverTarget, _ snapshots: SiteSnapshots, _ held: HeldRecord,
    _ settings: RunSettings, _ ui: any ApplyInterface
  ) throws {
    self.home = home
    self.target = target
    self.snapshots = snapshots
    self.held = held
    self.settings = settings
    self.ui = ui
    parent = ApplyRun.Parent(
      record: try RunRecord(), permit: { try await held.check() })
  }

  /// Applies an operation at a site; nil applies the k3s role.
  private func apply(
    _ title: String, _ operation: (any ClusterOperation)?, at site: Site,
    skipsUnreachableHosts: Bool = false
  ) async throws {
    ui.note("\n== \(title)\n")
    let start = ContinuousClock.now
    var run = ApplyRun("failover", operation, settings: settings, ui: ui)
    run.settings.request.inventory = site.path
    run.settings.request.playbooks = [K3sRole.role.name]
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
    phases.append((title, Int((ContinuousClock.now - start).components.seconds)))
  }

  private func loadSite(_ site: String) throws -> Site {
    site == ClusterRecord.home ? home : try Site(home.hostsFile(of: site).path, settings)
  }

  private func failoverTarget(_ name: String) throws -> FailoverTarget {
    try FailoverTarget(name, in: home.inventory)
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
    try await apply(
      "restore snapshot \(snapshot.name)", RestoreSiteData(snapshot: snapshot), at: loadSite(site))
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

  func switchTraffic(to site: String) async throws {
    let isHome = site == ClusterRecord.home
    let addresses = try await isHome ? homeAddresses : addresses(of: site)
    try await apply(
      "switch traffic to site \(site)",
      SwitchTraffic(target: target, addresses: addresses, isHome: isHome),
      at: home)
  }

  func terminateMachines(except site: String) async throws {
    for other in home.inventory.aws?.targets ?? []
    where other.platform == .ec2 && other.name.value != site {
      let name = other.name.value
      try await apply(
        "terminate the instances of \(name)", TerminateMachines(target: failoverTarget(name)),
        at: home)
      home.hostsFile(of: name).remove()
    }
  }

  func drill(_ snapshot: ClusterRecord.Snapshot, at site: String) async throws {
    // Clean up after an earlier drill.
    try await terminateMachines(except: ClusterRecord.home)
    phases = []
    try await startMachines(of: site, for: .quietDrill)
    try await verify(snapshot, at: site)
    try await restore(snapshot, at: site)
    try await apply("start k3s", StartRestoredServer(), at: loadSite(site))
    try await apply(
      "stop workloads that could affect production",
      IsolateCopy(others: target.target.quiet.map(\.value)),
      at: loadSite(site))
    try await home.hostsFile(of: site).write(home.machines(of: site).all, for: .drill)
    try await join(site)
    try await apply(
      "run health checks on the drill cluster",
      CheckTarget(target: failoverTarget(site), addresses: addresses(of: site)),
      at: home)
  }

  // MARK: - Addresses

  /// Returns the addresses that receive traffic: those of the agents, or of the servers if there are no agents.
  private func addresses(of site: String) async throws -> [String] {
    let machines = try await home.machines(of: site).all
    let agents = machines.filter { $0.role == .agent }
    return (agents.isEmpty ? machines : agents).map(\.publicAddress)
  }

  private var homeAddresses: [String] {
    if case .route53(_, _, let home) = target.target.dns { return home }
    guard let k3s = home.inventory.cluster?.k3s else { return [] }
    return (k3s.agents.isEmpty ? k3s.servers : k3s.agents).compactMap {
      home.inventory.host($0)?.connection.address
    }
  }
}
