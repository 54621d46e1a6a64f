package import HelixAWS
import HelixApp
import HelixCluster
package import HelixClusterRecord
package import HelixModel
import HelixSpec

/// The result of checking whether a target is ready for a failover from the local machine.
///
/// The checks do not start any machines.
package struct TargetStatus {
  package let target: FailoverTarget
  /// A description of the CloudFormation stack.
  package var stack = "unknown"
  /// The number of running machines, or the desired task count for an ECS target.
  package var machines = 0
  /// The addresses of an ECS target's load balancer.
  package var addresses: [String] = []
  /// The snapshot that a failover would restore.
  package var snapshot: ClusterRecord.Snapshot?
  /// Whether the snapshot has no token hash.
  package var isTokenUnverified = false
  /// The time at which the last drill of an ECS target passed, in seconds since 1970.
  var lastECSDrillTime: Int?
  /// The resources that AWS bills.
  package var retainedResources: [RetainedResource] = []
  package var problems: [Diagnostic] = []

  package var hasErrors: Bool { problems.contains { $0.severity == .error } }
  /// Whether aws.yaml allows a failover, which it does not for an EKS target without `restore`.
  package var isConfigured: Bool { target.target.isSite || target.target.platform == .ecs }

  private var location: Diagnostic.Place { .source(target.target.name.location) }

  static func read(
    _ target: FailoverTarget, at home: Site, _ record: ClusterRecord?, now: Int
  ) async throws -> TargetStatus {
    var status = TargetStatus(target: target)
    try await status.runCheck { try await $0.checkStack(home) }
    guard target.target.isSite, let cluster = home.inventory.cluster else {
      return status
    }
    for secret in cluster.k3s.secrets {
      try await status.runCheck { _ in _ = try home.secrets.value(of: secret) }
    }
    try await status.runCheck { try $0.checkSnapshot(home, record, now: now) }
    for check in home.platform(of: target.name).readinessChecks {
      try await status.runCheck { _ in try await check() }
    }
    // An IAM policy may deny this query, which a failover does not need.
    if let fact = target.vCPUQuotaFact, let warning = try? await home.read(fact, of: target) {
      status.problems.append(warning)
    }
    status.problems += target.missingManifestErrors + OnSiteServices.warnings(home.inventory)
    return status
  }

  /// Runs one check and records its error, so that independent problems are reported together.
  private mutating func runCheck(_ body: (inout TargetStatus) async throws -> Void) async throws {
    do {
      try await body(&self)
    } catch var problem as Diagnostic {
      problem.severity = .error
      if !problems.contains(problem) { problems.append(problem) }
    } catch let errors as Diagnostics {
      problems += errors.all
    }
  }

  /// Checks the stack, and thereby also verifies the AWS credentials.
  private mutating func checkStack(_ home: Site) async throws {
    let observation = try await home.queryAWS(target.stateRequests)
    let state = try target.state(observation)
    stack = state.description
    if let problem = state.problem { problems.append(problem) }
    problems += try target.dnsProblems(observation)
    guard target.target.platform == .ecs else {
      return try await home.platform(of: target.name).addState(observation, to: &self)
    }
    let services = try await home.read(target.ecsState, of: target)
    (machines, lastECSDrillTime) = (services.totalTaskCount, services.lastDrill)
    addresses = services.addresses
    problems +=
      target.portConflicts
      + [target.unfinishedDrillDiagnostic(services, .warning)].compactMap(\.self)
  }

  private mutating func checkSnapshot(_ home: Site, _ record: ClusterRecord?, now: Int) throws {
    let snapshots = try SiteSnapshots(home)
    let site = record?.place ?? .home
    let latest = try snapshots.newestPerSite([site]).first
    let usable = try snapshots.newest(of: site)
    // A failover skips snapshots saved with another token, so it loses more data than the newest snapshot suggests.
    if let latest, latest.saved > usable?.saved ?? 0,
      let problem = snapshots.restoreProblem(for: latest, .other)
    {
      problems.append(problem)
    }
    guard let newest = record?.newerSnapshot(than: usable) ?? usable ?? latest else {
      throw Diagnostic(
        "no snapshot is available for a failover",
        remedy: "save a snapshot: \(home.saveSnapshotCommand(at: site))",
        at: location)
    }
    let token = try snapshots.token(of: newest)
    if let problem = snapshots.restoreProblem(for: newest, token) { throw problem }
    snapshot = newest
    isTokenUnverified = token == .unknown
    guard let limit = target.target.recoveryPointObjective, now - newest.saved > limit else {
      return
    }
    throw Diagnostic(
      "the newest snapshot for \(target.target.name.value) is \(DurationText(seconds: now - newest.saved).oneUnit()) old",
      reason: "aws.yaml allows a maximum age of \(DurationText(seconds: limit).oneUnit())",
      remedy:
        "schedule more frequent snapshots with etcd-snapshot-schedule-cron, or save one now:"
        + " \(home.saveSnapshotCommand(at: site))",
      at: location)
  }
}
