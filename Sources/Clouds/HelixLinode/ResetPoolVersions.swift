import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The last phase of `upgrade rollback`: gives new pool machines the servers' version, and reports the newer machines.
///
/// cluster-autoscaler needs no change. Its image depends only on the servers' minor version, and a rollback to another
/// minor version restores its Deployment with the snapshot.
package struct ResetPoolVersions: ClusterOperation {
  package init() {}

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    guard inventory.linode != nil, PoolPause(inventory) == nil, case .mirror = spec.k3s.artifacts
    else { return [] }
    let (_, pools, cluster) = try LinodePoolRole.declaredResources(
      spec, in: inventory, managed: [], at: spec.name.location)
    let reports: [any Resource] = pools.map { NewerPoolMachines(pool: $0) }
    let autoscaled = pools.filter(\.pool.isAutoscaled)
    guard let token = autoscaled.first?.spec.token.value else { return reports }
    return cluster.servers.map { server -> any Resource in
      AutoscalerReset(
        service: AutoscalerService(
          host: server.host, pools: autoscaled, token: token, programs: [], prerequisites: []),
        version: cluster.version.value)
    } + reports
  }
}

/// Rewrites the configuration of `helix-autoscaler` on a server if it would create machines with a newer version.
struct AutoscalerReset: Resource {
  /// The fact that reads the version of new machines, by pool; an empty text is an unknown version.
  static let fact = Fact<[String: String]>(
    "linode-pool-versions", command: .poolVersionsFact(directory: AutoscalerService.directory),
    parse: { (answer) throws(Diagnostic) in
      let rows = FactLines(answer.output).all("pool").map(words)
      return Dictionary(rows.map { ($0.first ?? "", $0.dropFirst().joined()) }) { $1 }
    }, summary: { $0.map { "\($0) \($1)" }.sorted().joined(separator: ", ") })

  let service: AutoscalerService
  let version: K3sVersion

  var address: ResourceAddress { service.address }
  var requiredFacts: [FactQuery] {
    service.requiredFacts + [FactQuery(Self.fact, on: service.host)]
  }

  func artifacts(_ facts: inout FactReader) -> [ArtifactReference] {
    (try? outdatedService(&facts))?.artifacts(&facts) ?? []
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    try outdatedService(&facts)?.compare(&facts)
      ?? .unchanged(reason: "creates no instances with a newer version")
  }

  /// Returns the service with only the pools that it already has, because the autoscaler would create any other.
  private func outdatedService(_ facts: inout FactReader) throws(Diagnostic) -> AutoscalerService? {
    let versions = try facts.read(Self.fact, on: service.host)
    var existing = service
    existing.pools.removeAll { versions[$0.name] == nil }
    let installed: [K3sVersion?] = existing.pools.compactMap { versions[$0.name] }.map {
      K3sVersion($0)
    }
    return installed.contains { $0.map { $0 > version } ?? true } ? existing : nil
  }
}
