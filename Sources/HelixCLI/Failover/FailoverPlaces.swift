import HelixKinds
import HelixModel
import HelixRun

/// The places of a cluster, each worked on by plans of native roles that the operator approved as a whole.
final class FailoverPlaces: ClusterPlaces {
  private let home: Site
  /// The target that the command names: its checks and its DNS record are meant.
  private let target: FailoverTarget
  private let snapshots: PlaceSnapshots
  private let held: HeldRecord
  private let options: ApplyOptions
  private let console: Console
  private var failover: ApplyRunner.FailoverRun
  /// What was done, and how many seconds it took.
  private(set) var phases: [(title: String, seconds: Int)] = []

  init(
    _ home: Site, _ target: FailoverTarget, _ snapshots: PlaceSnapshots, _ held: HeldRecord,
    _ options: ApplyOptions, _ console: Console
  ) throws {
    self.home = home
    self.target = target
    self.snapshots = snapshots
    self.held = held
    self.options = options
    self.console = console
    failover = ApplyRunner.FailoverRun(
      record: try RunRecord(), permit: { try await held.check() })
  }

  /// Applies a native role at a site; hosts that cannot be reached are left out unless it `isWhole`.
  private func apply(
    _ title: String, _ role: RoleSpec, _ request: RoleRequest? = nil, at site: Site,
    isWhole: Bool = true
  ) async throws {
    console.note("\n== \(title)\n")
    let start = ContinuousClock.now
    var options = self.options
    options.project.inventory = site.path
    options.autoApprove = true
    var failover = self.failover
    failover.isWhole = isWhole
    try await ApplyRunner(
      plans: [role.name], options: options, command: "failover", asks: request, failover: failover
    ).run()
    phases.append((title, Int((ContinuousClock.now - start).components.seconds)))
  }

  private func site(_ place: String) throws -> Site {
    place == ClusterRecord.home ? home : try Site(home.hostsFile(of: place).path, options)
  }

  private func startMachines(
    of place: String, for purpose: TargetHostsFile.Purpose
  ) async throws {
    let wereStopped = try await home.machines(of: place).stopped > 0
    try await apply(
      "start the machines of \(place)", AWSFailoverRole.role, .startTarget(name: place), at: home)
    var machines = try await home.machines(of: place).all
    if !machines.allSatisfy(\.isSetUp) {
      try await apply(
        "wait for the host keys of \(place)", AWSFailoverRole.role, .awaitHostKeys(target: place),
        at: home)
      try await apply(
        "name the machines of \(place)", AWSFailoverRole.role, .nameMachines(target: place),
        at: home)
      machines = try await home.machines(of: place).all
    }
    try home.hostsFile(of: place).write(machines, for: purpose)
    // A new machine has started sshd when it prints its keys. One that was stopped is still booting.
    try await logIn(to: place, within: wereStopped ? .seconds(300) : .zero)
  }

  /// Proves that this machine can log in to every server of a site.
  private func logIn(to place: String, within limit: Duration = .zero) async throws {
    let deadline = ContinuousClock.now + limit
    var failures = try await site(place).survey().status.unreachableServers
    while !failures.isEmpty, ContinuousClock.now < deadline {
      try await Task.sleep(for: .seconds(5))
      failures = try await site(place).survey().status.unreachableServers
    }
    guard !failures.isEmpty else { return }
    let advice = Diagnostic(
      "cannot log in to the servers of \(place), so nothing was stopped",
      reason: "they accept SSH only from allow in aws.yaml, with the authorized-keys that it had"
        + " when they were created",
      remedy: "add this network to allow, or load one of those keys with ssh-add; then run the"
        + " same command again")
    throw Failure(.refused, failures + (place == ClusterRecord.home ? [] : [advice]))
  }

  // MARK: - Steps of a move

  func prepare(_ place: String) async throws {
    guard place == ClusterRecord.home else {
      return try await startMachines(of: place, for: .failover)
    }
    try await logIn(to: place)
    let present = await held.record.place
    // Servers that could not read the record may run what they had.
    if present != ClusterRecord.home { try await stop(ClusterRecord.home, movedTo: present) }
  }

  func install(at place: String) async throws {
    try await apply("install k3s at \(place)", EtcdRole.role, .prepareRestore, at: site(place))
  }

  func verify(_ snapshot: ClusterRecord.Snapshot, at place: String) async throws {
    guard try !snapshots.requireUsable(snapshot) else { return }
    try await apply(
      "check \(snapshot.name)", EtcdRole.role,
      .checkSnapshot(name: snapshot.name, folder: snapshot.folder), at: site(place))
  }

  func saveLastSnapshot(at place: String) async throws -> ClusterRecord.Snapshot {
    let before = try snapshots.newest(of: place)
    let name = place == ClusterRecord.home ? "failover" : "back"
    try await apply(
      "save a last snapshot", EtcdRole.role, .saveSnapshot(name: name, folder: nil),
      at: site(place))
    guard let newest = try snapshots.newest(of: place), newest != before,
      newest.name.hasPrefix("\(name)-")
    else {
      throw Diagnostic(
        "the last snapshot was saved, but k3s has not copied it to S3",
        reason: "the newest there is \(before?.name ?? "none")",
        remedy: "see why in the server's journal: journalctl -u k3s; nothing was stopped yet")
    }
    return newest
  }

  func keep(_ snapshot: ClusterRecord.Snapshot) async throws -> ClusterRecord.Snapshot {
    try snapshots.keep(snapshot)
  }

  func stop(_ place: String, movedTo destination: String) async throws {
    if place == ClusterRecord.home {
      try await apply(
        "stop k3s at home", ClusterPlaceRole.role,
        .stopCluster(movedTo: destination, generation: held.record.number), at: home,
        isWhole: false)
    } else {
      try await apply(
        "stop the machines of \(place)", AWSFailoverRole.role, .pauseTarget(name: place), at: home)
    }
  }

  func restore(_ snapshot: ClusterRecord.Snapshot, at place: String) async throws {
    try await apply(
      "restore \(snapshot.name)", EtcdRole.role,
      .restoreCluster(snapshot: snapshot.name, folder: snapshot.folder), at: site(place))
  }

  func start(_ place: String) async throws {
    try await apply(
      "let k3s run at \(place)", ClusterPlaceRole.role,
      .stopCluster(movedTo: nil, generation: held.record.number), at: site(place),
      isWhole: false)
    try await apply("start k3s", EtcdRole.role, .startRestored, at: site(place))
  }

  func join(_ place: String) async throws {
    try await apply("let all nodes join", K3sRole.role, at: site(place), isWhole: false)
  }

  func sendUsers(to place: String) async throws {
    let isHome = place == ClusterRecord.home
    let addresses = try await isHome ? homeAddresses : addresses(of: place)
    try await apply(
      "send users to \(place)", AWSFailoverRole.role,
      .sendUsers(target: target.target.name.value, addresses: addresses, isHome: isHome), at: home)
  }

  func endMachines(exceptOf place: String) async throws {
    for other in home.inventory.aws?.targets ?? []
    where other.platform == .ec2 && other.name.value != place {
      let name = other.name.value
      try await apply(
        "end the machines of \(name)", AWSFailoverRole.role, .stopTarget(name: name), at: home)
      home.hostsFile(of: name).remove()
    }
  }

  func rehearse(_ snapshot: ClusterRecord.Snapshot, at place: String) async throws {
    // What an earlier drill has left.
    try await endMachines(exceptOf: ClusterRecord.home)
    phases = []
    try await startMachines(of: place, for: .quietDrill)
    try await verify(snapshot, at: place)
    try await restore(snapshot, at: place)
    try await apply("start k3s", EtcdRole.role, .startRestored, at: site(place))
    try await apply(
      "stop what would act on production", ClusterPlaceRole.role,
      .quietCopy(others: target.target.quiet.map(\.value)), at: site(place))
    try await home.hostsFile(of: place).write(home.machines(of: place).all, for: .drill)
    try await join(place)
    try await apply(
      "check the copy", AWSFailoverRole.role,
      .checkTarget(name: place, addresses: addresses(of: place)), at: home)
  }

  // MARK: - Addresses

  /// Where pods serve: on the agents, or on the servers where there are none.
  private func addresses(of place: String) async throws -> [String] {
    let machines = try await home.machines(of: place).all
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
