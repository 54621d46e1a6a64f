import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan

/// A resource that is planned only if the server's etcd data is moved aside, and that runs afterwards.
///
/// Its dependencies on the rest of the k3s role, such as hooks and drains, are dropped.
struct RejoinPhase: Resource {
  private let resource: any Resource
  private let server: K3sNode
  let dependencies: [Dependency]

  static func wrapping(_ resources: [any Resource], of server: K3sNode) -> [any Resource] {
    let declared = Set(resources.map(\.address))
    return resources.map { resource in
      RejoinPhase(
        resource: resource, server: server,
        dependencies: resource.dependencies.filter { declared.contains($0.target) }
          + Dependency.on([server.address(K3sResourceType.rejoin)]))
    }
  }

  var address: ResourceAddress { resource.address }
  var location: SourceLocation? { resource.location }
  var requiredFacts: [FactQuery] { resource.requiredFacts }

  func artifacts(_ facts: inout FactReader) -> [ArtifactReference] {
    keepsInstalledVersion(&facts) ? [] : server.joinArtifacts(&facts)
  }

  func optionalArtifacts(_ facts: inout FactReader) -> [OptionalArtifact] {
    keepsInstalledVersion(&facts) ? [] : server.reinstalledArtifacts(&facts)
  }

  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try resource.quorum(&facts)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard server.isRejoining(facts) else {
      return .unchanged(reason: "\(server.host) does not rejoin")
    }
    if server.binaryAndImageResources.contains(where: { $0.address == address }),
      keepsInstalledVersion(&facts)
    {
      return .unchanged(reason: "\(server.host) keeps its k3s version")
    }
    return try resource.compare(&facts)
  }

  /// Skips the resource if its host is unreachable.
  ///
  /// `EtcdDataDiscard` already refuses an unreachable server. An unreachable agent is updated by the next apply.
  func outcome(
    whenUnreachable reason: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome { .unchanged(reason: "the host is unreachable") }

  /// Returns whether the server rejoins with its installed k3s version.
  ///
  /// This is impossible if its Node or all other servers are newer. Once the old member is removed, etcd raises the
  /// cluster version and rejects older members (etcd server/etcdserver/cluster_util.go, `isCompatibleWithCluster`).
  private func keepsInstalledVersion(_ facts: inout FactReader) -> Bool {
    guard let versions = try? ClusterState.read(server, &facts).versions else {
      return true
    }
    guard let own = versions[server.host],
      (try? NodeBinary.read(server, &facts))?.replacement == nil
    else { return false }
    return versions.filter { $0.key != server.host }.values.min().map { $0 <= own } ?? true
  }
}
