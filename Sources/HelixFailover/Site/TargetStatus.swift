import Foundation
import HelixApp
import HelixArtifacts
package import HelixModel
import HelixSSH
import HelixSpec

/// The readiness of a failover from this machine to a target, as far as it can be checked without starting machines.
package struct TargetStatus {
  package let target: FailoverTarget
  /// A description of the CloudFormation stack.
  package var stack = "unknown"
  /// The number of running machines, or of the tasks that ECS services are scaled to.
  package var machines = 0
  /// The addresses of an ECS target's load balancer.
  package var addresses: [String] = []
  /// The snapshot that a failover would restore.
  package var snapshot: ClusterRecord.Snapshot?
  /// Whether that snapshot has no token hash.
  package var isTokenUnproven = false
  /// The time at which the last drill of an ECS target passed, in seconds since 1970.
  var lastServiceDrill: Int?
  package var problems: [Diagnostic] = []

  private var location: Diagnostic.Place { .source(target.target.name.location) }

  static func read(
    _ target: FailoverTarget, at home: Site, _ record: ClusterRecord?, now: Int
  ) async throws -> TargetStatus {
    var status = TargetStatus(target: target)
    try await status.check { try await $0.checkStack(home) }
    guard target.target.isSite, let cluster = home.inventory.cluster else {
      return status
    }
    for secret in cluster.k3s.secrets {
      try await status.check { _ in _ = try home.secrets.value(of: secret) }
    }
    try await status.check { try $0.checkSnapshot(home, record, now: now) }
    if target.target.platform == .ec2 {
      try await status.check { try await $0.checkLoginKey(home) }
      try await status.check { try await $0.checkArtifact(cluster) }
    }
    status.problems += target.missingManifests + OnSiteServices.warnings(home.inventory)
    return status
  }

  /// Runs one check and records its error, so that independent problems are reported together.
  private mutating func check(_ body: (inout TargetStatus) async throws -> Void) async throws {
    do {
      try await body(&self)
    } catch var problem as Diagnostic {
      problem.severity = .error
      if !problems.contains(problem) { problems.append(problem) }
    } catch let errors as Diagnostics {
      problems += errors.all
    }
  }

  /// Checks the stack, which also verifies the AWS credentials.
  private mutating func checkStack(_ home: Site) async throws {
    let observation = try await home.askAWS(target.stateRequests)
    let state = try target.state(observation)
    stack = state.description
    if let problem = state.problem { problems.append(problem) }
    problems += try target.obstacles(home.inventory, observation)
    switch target.target.platform {
    case .ec2: machines = try target.machines(observation).all.count
    case .eks:
      machines = try await home.read(target.eksState, of: target).addresses.count
      // An older CLI or a missing permission must not make the target look unready.
      if let warning = try? await home.read(target.eksSupport, of: target) {
        problems.append(warning)
      }
    case .ecs:
      let services = try await home.read(target.ecsState, of: target)
      (machines, lastServiceDrill) = (services.tasks, services.lastDrill)
      addresses = services.addresses
      problems +=
        target.sharedPorts + [target.unfinishedDrill(services, .warning)].compactMap(\.self)
    }
  }

  private mutating func checkSnapshot(_ home: Site, _ record: ClusterRecord?, now: Int) throws {
    let snapshots = try SiteSnapshots(home)
    let site = record?.place ?? ClusterRecord.home
    guard let newest = try snapshots.newestOfEach([site]).first ?? record?.snapshot else {
      throw Diagnostic(
        "no snapshot is available for a failover", remedy: "save a snapshot: helix-infra etcd save",
        at: location)
    }
    let token = try snapshots.token(of: newest)
    if let obstacle = snapshots.obstacle(to: newest, token) { throw obstacle }
    snapshot = newest
    isTokenUnproven = token == .unknown
    guard let limit = target.target.recoveryPoint, now - newest.saved > limit else { return }
    throw Diagnostic(
      "the newest snapshot for \(target.target.name.value) is \(span(now - newest.saved)) old",
      reason: "aws.yaml allows a maximum age of \(span(limit))",
      remedy:
        "schedule more frequent snapshots with etcd-snapshot-schedule-cron, or save one now:"
        + " helix-infra etcd save",
      at: location)
  }

  /// Resolves the SSH settings that a server of the target would get from the inventory and ssh's configuration.
  private func checkLoginKey(_ home: Site) async throws {
    let name = target.target.name.value
    let site = try home.site(of: name, with: [target.exampleServer])
    guard let server = site.inventory.hosts.first,
      try await !LoginKeys(of: server).mayBeAccepted(by: home.inventory.aws?.authorizedKeys ?? [])
    else { return }
    throw Diagnostic(
      "none of this machine's SSH keys is listed under authorized-keys in aws.yaml",
      reason: "the instances of \(name) accept only the listed keys",
      remedy: "load a listed key with ssh-add; or add your public key to authorized-keys and"
        + " apply a playbook with the role \(AWSFailoverRole.role.name)", at: location)
  }

  /// Downloads k3s unless it is cached, because a cached checksum list does not prove that the mirror works.
  private func checkArtifact(_ cluster: ClusterSpec) async throws {
    guard let k3s = ArtifactReference.k3s(cluster.k3s.version.value, machine: target.architecture)
    else { return }
    let cache = ReleaseArtifactStore.defaultCache(environment: ProcessInfo.processInfo.environment)
    _ = try await ReleaseArtifactStore(origin: cluster.k3s.artifacts, cache: cache).file(of: k3s)
  }
}
