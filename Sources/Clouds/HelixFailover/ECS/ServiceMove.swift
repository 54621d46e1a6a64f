import HelixAWS
import HelixModel

/// The phases of a failover, failback or drill for an ECS target.
///
/// Every phase after `claim` throws if a later command has claimed the target.
package protocol TargetServices {
  /// Returns whether the services may be receiving traffic.
  func mayServe() async throws -> Bool
  /// Marks the services as in use by this run, replacing the claim of any earlier run.
  func claim(for command: FailoverNotice.ServiceCommand) async throws
  /// Makes AWS stop the services if the drill is killed.
  func setDeadline() async throws
  func removeDeadline() async throws
  /// Scales the services up, and waits until they are stable.
  func start() async throws
  func check() async throws
  /// Waits until the checks pass, and switches traffic to the services.
  func switchToServices() async throws
  /// Waits until the checks pass, switches traffic to the active site, and waits for DNS caches to expire.
  func switchToCluster() async throws
  /// Scales the services to 0, and removes the deadline and the claim.
  func stop(passedDrill: Bool) async throws
}

/// Starts or stops stateless ECS services independently of the cluster.
///
/// A service failover does not read or lock the cluster record, so it also works during a cluster failover.
package struct ServiceMove<Services: TargetServices> {
  private let services: Services

  package init(_ services: Services) { self.services = services }

  package func run(_ command: FailoverNotice.ServiceCommand) async throws {
    if command == .drill, try await services.mayServe() { throw ECSState.drillWhileServingError }
    try await services.claim(for: command)
    switch command {
    case .failover:
      try await services.removeDeadline()
      try await services.start()
      try await services.switchToServices()
    case .failback:
      try await services.switchToCluster()
      try await services.stop(passedDrill: false)
    case .drill:
      do {
        try await services.setDeadline()
        try await services.start()
        try await services.check()
      } catch {
        try await services.stop(passedDrill: false)
        throw error
      }
      try await services.stop(passedDrill: true)
    }
  }
}
