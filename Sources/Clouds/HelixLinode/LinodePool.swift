import HelixCluster
import HelixK3s
import HelixKubernetes
import HelixLinodeAPI
package import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

/// A pool of Linode machines that join the cluster as agents.
///
/// cluster-autoscaler decides the number of machines, so the plan accepts any size between the minimum and the maximum.
package struct LinodePool: Resource {
  package static let kind = "pool"
  /// The resource type of `PoolState.ApprovalStage.machinesWithVolumes`.
  package static let kindWithVolumes = "pool-with-volumes"
  static let joinToken = LearnedName("join token")
  /// The number of seconds for which node statuses may be stale after a server starts.
  private static let staleStatusPeriod = 300

  let api: ClusterAPI
  var pool: LinodeSpec.Pool
  let spec: LinodeSpec
  /// The base URL of the k3s release files.
  let mirror: String
  /// The size requested by `pool scale`, or nil to keep the current size.
  var size: Int?
  /// The label of the firewall.
  let firewall: String
  var after: [ResourceAddress]
  var approvalStage = PoolState.ApprovalStage.main

  var name: String { pool.name.value }
  var cluster: K3sCluster { api.cluster }

  package var address: ResourceAddress {
    ResourceAddress(
      .provider("linode"), kind: approvalStage == .main ? Self.kind : Self.kindWithVolumes,
      name: name)
  }
  package var location: SourceLocation? { pool.name.location }
  package var dependencies: [Dependency] {
    Dependency.on(after) + Dependency.on(api.serverServices, .selected)
  }

  var machinesFact: Fact<PoolMachines> {
    PoolMachines.fact(cluster: cluster.name, pools: spec.pools.map(\.name.value))
  }
  var typeFact: Fact<LinodeType> {
    LinodeType.fact(pool.type.value, region: pool.region.value)
  }

  package var requiredFacts: [FactQuery] {
    let flannel: [FactQuery] = pool.userData == nil ? [] : FlannelNetwork.facts(of: cluster)
    let records = cluster.servers.map { FactQuery(PoolRecord.fact, on: $0.host) }
    let network: [FactQuery] = flannel + ciliumQueries
    return api.requiredFacts + cluster.clockQueries + records + cluster.volumeQueries + network
      + [
        FactQuery(machinesFact, on: .linode), FactQuery(typeFact, on: .linode),
        FactQuery(imageFact, on: .linode), FactQuery(regionFact, on: .linode),
      ]
  }

  package func artifacts(_ facts: inout FactReader) -> [ArtifactReference] {
    joinArtifacts(&facts) + upcomingArtifacts(&facts)
  }

  /// Returns the removal of the machines with local volumes, which needs its own approval.
  package func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    guard approvalStage == .main else { return [] }
    var replacement = self
    replacement.approvalStage = .machinesWithVolumes
    replacement.after.append(address)
    guard case .change = try replacement.compare(&facts) else { return [] }
    return [replacement]
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let failure = facts.observation.unreachableReason(of: .linode) { return .deferred(failure) }
    let host: HostName
    switch try api.availability(&facts) {
    case .unavailable(let diagnostic): return .deferred(diagnostic)
    case .available(let server), .starting(let server): host = server
    }
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    // Defer if no server can list the nodes. Otherwise every machine would look as if it had failed to join.
    guard clusterState.isNew || !clusterState.runningServers.isEmpty else {
      return .deferred(Self.nodeListUnavailable(of: cluster))
    }
    let all = try facts.read(machinesFact, on: .linode)
    let type = try facts.read(typeFact, on: .linode)
    let template = try template(&facts)
    let clusterTag = clusterState.identity.map(LinodeMachine.caHashPrefix)
    let newer = clusterState.newerProviderIDs
    let clusterMachines = all.machines.filter { $0.cluster == clusterTag }
      .map { template.normalized($0, newer: newer) }
    let others = all.machines.filter {
      $0.cluster != clusterTag && ($0.checkedPool ?? $0.pool) == name
    }
    let now = try facts.read(ClockReading.fact, on: host).hostTime
    var state = PoolState(
      pool, machines: clusterMachines, nodes: clusterState.nodes,
      taken: Set(all.otherNames + others.map(\.name)), digest: template.digest, size: size,
      now: now)
    // If a server has just started, assume that nodes without a machine are lost. When a site resumes from its own etcd
    // data, the nodes of deleted machines stay Ready until kube-controller-manager's --node-monitor-grace-period has
    // elapsed.
    let starts = clusterState.states.values.compactMap { $0.startTime }
    if let latest = starts.max(), now - latest < Self.staleStatusPeriod {
      state.presumeUnknownNodesLost()
    }
    guard state.unknownNodes.isEmpty else {
      return .deferred(wrongAccountError(state.unknownNodes))
    }
    let needsMachines = !state.namesToCreate.isEmpty
    let stop = try stopWarning(clusterState, on: host, needsMachines: needsMachines, &facts)
    if stop != nil { state.cancelCreations() }
    let problem = try offeringProblem(createsMachines: !state.namesToCreate.isEmpty, &facts)
    if let problem, problem.severity == .error { return .refused(problem) }
    let volumes = state.removedNodes.isEmpty ? nil : try clusterState.volumes(&facts)
    state.preferKeeping(volumes?.nodesWithData ?? [])
    state.findUnknownVolumes(
      serverStarts: clusterState.runningServers.compactMap {
        clusterState.states[$0.host]?.startTime
      })
    // If listing the volumes fails, an unattended run must not delete the machines that earlier runs deferred.
    state.restrictToStage(
      approvalStage, withVolumes: volumes?.nodesNamedByVolumes ?? Set(state.removedNodes))
    let found = [
      problem, stop, poweredOffWarning(clusterMachines),
      others.isEmpty ? nil : otherClusterWarning(others),
      commaInLabelWarning(template, clusterMachines),
    ]
    let warnings = try found.compactMap(\.self) + joinWarnings(template, on: host, facts)
    guard !state.namesToCreate.isEmpty || !state.removals.isEmpty || !state.lostNodes.isEmpty else {
      if let stop, needsMachines { return .deferred(stop) }
      return .unchanged(reason: poolSummary(state, type), warning: warnings.first)
    }
    let launch = MachineLaunch(
      state.namesToCreate, from: template, of: self, in: clusterState, at: address, on: host)
    var change = change(state, type, clusterState, launch, volumes: volumes)
    change.warnings = warnings
    addVolumeImpact(volumes, of: state, to: &change)
    return .change(change)
  }

  /// Returns the warning that the pool creates no machines because too many have failed to join.
  private func stopWarning(
    _ clusterState: ClusterState, on host: HostName, needsMachines: Bool, _ facts: inout FactReader
  ) throws(Diagnostic) -> Diagnostic? {
    guard needsMachines, !clusterState.isNew else {
      return facts.observation.value(of: PoolRecord.fact, on: host)??.stopWarning(for: pool)
    }
    guard let record = try facts.read(PoolRecord.fact, on: host) else {
      return Diagnostic(
        "cannot read ConfigMap kube-system/\(PoolRecord.name) on \(host)",
        reason: "it records whether pool \(name) may create instances",
        remedy: "check the API with \(.status), then run \(.resume)", severity: .warning)
    }
    return record.stopWarning(for: pool)
  }

  private func poolSummary(_ state: PoolState, _ type: LinodeType) -> String {
    let joining =
      state.joiningMachines.isEmpty ? "" : ", \(state.joiningMachines.count) still joining"
    return "\(formatMachineCount(state.memberCount))\(joining); minimum \(pool.minimum), maximum"
      + " \(pool.maximum); \(formatDollars(state.memberCount * type.price)) per hour"
  }
}

extension K3sCluster {
  var clockQueries: [FactQuery] { servers.map { FactQuery(ClockReading.fact, on: $0.host) } }
}

func formatMachineCount(_ count: Int) -> String { count == 1 ? "1 instance" : "\(count) instances" }

/// Formats millionths of a dollar for display, for example `0.0225 USD`.
package func formatDollars(_ millionths: Int) -> String {
  var digits = String(millionths % 1_000_000 + 1_000_000).dropFirst()
  while digits.utf8.count > 2, digits.hasSuffix("0") { digits.removeLast() }
  return "\(millionths / 1_000_000).\(digits) USD"
}
