package import HelixModel
package import HelixPlan
import HelixSpec

/// A resource that is part of one node of the cluster.
package protocol K3sResource: Resource {
  /// The name of the resource type in addresses.
  static var kind: String { get }
  var node: K3sNode { get }
  /// The facts that it reads in addition to the state of its host and of the servers.
  var ownFacts: [FactQuery] { get }
  /// Compares the resource. Callers use `compare`, which caches the result.
  func decide(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome
}

extension K3sResource {
  package var address: ResourceAddress { node.address(Self.kind) }
  package var location: SourceLocation? { node.location }

  /// Returns the cached outcome: the service depends on the outcomes of its parts, and the drain on both.
  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    try facts.shared(ComparisonOutcome.self, for: address) { (facts) throws(Diagnostic) in
      let outcome = try self.decide(&facts)
      guard case .change(var change) = outcome else { return outcome }
      change.dependencies += K3sLabelsAndTaints.earlyUpdates(before: self.node, &facts)
      let checks = try ComponentCheck.awaited(by: change, of: self.node, &facts)
      change.dependencies += checks
      return .change(change)
    }
  }

  package var dependencies: [Dependency] { dependencies(on: []) }

  /// Returns dependencies on the given resources, and selects the servers that roll out earlier.
  package func dependencies(on required: [ResourceAddress]) -> [Dependency] {
    let servers = node.cluster.managedServers.prefix { $0.host != node.host }
    return Dependency.on(required)
      + Dependency.on(servers.flatMap { node.cluster.rolloutEnd(of: $0.host, .server) }, .selected)
  }

  package var requiredFacts: [FactQuery] {
    node.cluster.facts.clusterState + [FactQuery(K3sHostState.fact, on: node.host)] + ownFacts
  }

  package func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try ClusterState.read(node.cluster, &facts).quorum
  }

  /// An unreachable server may hold the cluster's data; an unreachable agent only misses a change.
  package func outcome(
    whenUnreachable silence: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    guard node.role == .server else { return .deferred(silence) }
    // Only a running cluster can remove a lost server.
    guard !silence.isAccessDenied, let state = try? ClusterState.read(node.cluster, &facts),
      case .running = state.status
    else { return .refused(silence) }
    return .refused(state.objection(to: .server) ?? silence)
  }
}

/// The result of comparing a resource of a node, which may carry more than the comparison.
protocol NodeOutcome {
  init(_ comparison: ComparisonOutcome)
  var comparison: ComparisonOutcome { get }
}

extension ComparisonOutcome: NodeOutcome {
  init(_ comparison: ComparisonOutcome) { self = comparison }
  var comparison: ComparisonOutcome { self }
}

/// What a resource of a node compares against.
struct NodeContext {
  let clusterState: ClusterState
  let state: K3sHostState
  let membership: NodeMembership
  let round: UpgradeRound
  /// The version change of the running k3s in this plan; nil if there is none.
  let release: ReleaseChange?
}

/// A version change of a running member.
struct ReleaseChange: Sendable, Hashable {
  var from: K3sVersion
  var to: K3sVersion
}

extension K3sNode {
  /// Compares with the cluster in context, and refuses a change that the cluster does not allow now.
  ///
  /// Most changes are deferred until the controller has upgraded the node; those that do not concern
  /// k3s need not wait.
  func compareInCluster<Outcome: NodeOutcome>(
    _ facts: inout FactReader, waitsForUpgrade: Bool = true,
    _ difference: (inout FactReader, NodeContext) throws(Diagnostic) -> Outcome
  ) throws(Diagnostic) -> Outcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    let state = try facts.read(K3sHostState.fact, on: host)
    if let layout = clusterState.unsupportedLayout(for: member, role, state) {
      return Outcome(.refused(layout))
    }
    if clusterState.hasLostQuorum {
      return Outcome(.deferred(K3sCluster.waitsForQuorum(name)))
    }
    let membership: NodeMembership
    do throws(Obstacle) {
      membership = try clusterState.membership(of: self, state)
    } catch {
      return Outcome(error.outcome)
    }
    let round = try UpgradeRound.read(cluster, &facts)
    let context = NodeContext(
      clusterState: clusterState, state: state, membership: membership, round: round,
      release: round.changes[host].map { ReleaseChange(from: $0, to: round.target) })
    let outcome = try difference(&facts, context)
    guard case .change = outcome.comparison else { return outcome }
    // A rotation may need all servers running to continue.
    if cluster.rotation?.subject != .authorities, !clusterState.isStopped(host),
      let unfinished = clusterState.unfinishedRotation
    {
      return Outcome(.refused(unfinished))
    }
    if waitsForUpgrade, let why = try ReleaseObstacles(node: self).waitsForUpgrade(&facts) {
      return Outcome(.deferred(why))
    }
    return clusterState.objection(to: role).map { Outcome(.refused($0)) } ?? outcome
  }
}
