package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixPreflight
package import HelixRollout
import HelixSpec

/// A resource that changes a node, after the taints and component checks that must precede the change.
package protocol K3sResource: NodeResource {
  /// Compares the resource. Callers use `compare`, which caches the result.
  func decide(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome
}

extension K3sResource {
  /// Returns the cached outcome: the service depends on the outcomes of its parts, and the drain on both.
  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    try facts.shared(ComparisonOutcome.self, for: address) { (facts) throws(Diagnostic) in
      let outcome = try self.decide(&facts)
      guard case .change(var change) = outcome else { return outcome }
      change.dependencies += K3sLabelsAndTaints.earlyUpdates(before: self.node, &facts)
      let checks = try ComponentCheck.checksAwaited(by: change, of: self.node, &facts)
      change.dependencies += checks
      return .change(change)
    }
  }
}

/// The result of comparing a resource of a node, which may carry more than the comparison.
package protocol NodeOutcome {
  init(_ comparison: ComparisonOutcome)
  var comparison: ComparisonOutcome { get }
}

extension ComparisonOutcome: NodeOutcome {
  package init(_ comparison: ComparisonOutcome) { self = comparison }
  package var comparison: ComparisonOutcome { self }
}

/// The cluster and host state against which a node's resources are compared.
package struct NodeContext {
  package let clusterState: ClusterState
  package let state: K3sHostState
  package let membership: NodeMembership
  let round: UpgradeRound
  /// The version change of the running k3s in this plan; nil if there is none.
  let release: VersionChange?
}

extension K3sNode {
  /// Compares with the cluster in context, and refuses a change that the cluster does not allow now.
  ///
  /// Most changes are deferred until the controller has upgraded the node; those that do not concern
  /// k3s need not wait.
  package func compareInCluster<Outcome: NodeOutcome>(
    _ facts: inout FactReader, waitsForUpgrade: Bool = true,
    _ difference: (inout FactReader, NodeContext) throws(Diagnostic) -> Outcome
  ) throws(Diagnostic) -> Outcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    let state = try facts.read(K3sHostState.fact, on: host)
    if let layout = clusterState.unsupportedLayout(for: member, role, state) {
      return Outcome(.refused(layout))
    }
    if clusterState.hasLostQuorum {
      return Outcome(.deferred(K3sCluster.quorumDeferral(name)))
    }
    let membership: NodeMembership
    do throws(MembershipError) {
      membership = try clusterState.membership(of: self, state)
    } catch {
      return Outcome(error.outcome)
    }
    let round = try UpgradeRound.read(cluster, &facts)
    let context = NodeContext(
      clusterState: clusterState, state: state, membership: membership, round: round,
      release: round.changes[host].map { VersionChange(from: $0, to: round.target) })
    let outcome = try difference(&facts, context)
    guard case .change = outcome.comparison else { return outcome }
    // Stopped servers are exempt, because the rotation may need all servers running to continue.
    if cluster.rotation?.subject != .authorities, !clusterState.isStopped(host),
      let unfinished = clusterState.unfinishedCARotation
    {
      return Outcome(.refused(unfinished))
    }
    if waitsForUpgrade, let diagnostic = try ReleaseObstacles(node: self).upgradeDeferral(&facts) {
      return Outcome(.deferred(diagnostic))
    }
    return clusterState.changeRefusal(to: role).map { Outcome(.refused($0)) } ?? outcome
  }
}

extension K3sNode {
  /// The resources that must be applied before any file of k3s is changed.
  var prerequisites: [ResourceAddress] {
    // The other prerequisites apply only to members, and a cluster that starts from a snapshot has none yet.
    guard !cluster.startsFromSnapshot else { return [address(K3sPreflight.kind)] }
    var prerequisites = [address(K3sPreflight.kind)]
    // Only the token file waits for a token rotation.
    if let rotation = cluster.rotation, rotation.subject != .token {
      prerequisites.append(rotation.address)
    }
    if role == .server, cluster.upgradesOverSSH { prerequisites.append(ClusterSnapshot.address) }
    if cluster.rollout.hasCommands {
      prerequisites.append(HookPurpose.restart.beforeHook(on: host))
    }
    if cluster.cordons(role) { prerequisites.append(address(K3sDrain.kind)) }
    if role == .server, cluster.upgradesOverSSH {
      prerequisites.append(address(ComponentBaseline.kind))
    }
    return prerequisites
  }
}
