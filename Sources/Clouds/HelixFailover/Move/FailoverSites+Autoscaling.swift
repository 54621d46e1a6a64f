import HelixAWS
import HelixApp
import HelixCluster
import HelixClusterRecord
import HelixModel
import HelixVolumes

/// The phase that moves autoscaling to the active site.
///
/// A failure in this phase does not fail the failover or failback.
extension FailoverSites {
  /// The provider of the primary site's pools; nil if there are none.
  private var pools: (any PoolProvider)? {
    home.inventory.primaryPools == nil ? nil : home.settings.catalogue.pools
  }

  func moveAutoscaling(to site: SiteName) async throws {
    if hasEtcd(site) {
      try await removeFormerAutoscaler(at: site)
      try await site == .home ? resumePools() : deletePoolMachines(runningAt: site)
    }
    if site != .home { try await startElasticGroup(at: site) }
  }

  func startElasticGroup(at site: SiteName) async throws {
    guard let group = ElasticGroup(try failoverTarget(site)) else { return }
    try await runner.runBestEffort(
      "the elastic group of \(site) was not started",
      remedy: "fix the cause, then run \(.resume)"
    ) {
      try await home.platform(of: site).startAutoscaling(group, in: self)
    }
  }

  /// Deletes a former EC2 target's autoscaler and join token, which were restored with etcd.
  private func removeFormerAutoscaler(at name: SiteName) async throws {
    guard try name == .home || failoverTarget(name).target.autoscale == nil else {
      return
    }
    try await runner.runBestEffort(
      "the autoscaler and the join token of the former site were not deleted",
      remedy:
        "delete the Deployment kube-system/\(ElasticGroup.autoscaler), and the token with k3s token delete"
    ) {
      let site = try loadSite(name)
      guard let removal = try await ElasticGroup.autoscalerRemovalPhase(from: site.objects()) else {
        return
      }
      try await runner.apply(removal, at: site, skipsUnreachableHosts: true)
    }
  }

  private func deletePoolMachines(runningAt target: SiteName) async throws {
    guard let pools else { return }
    try await runner.runBestEffort(
      "the instances of the Linode pools were not deleted, and are still billed",
      remedy: "fix the cause, then run: \(.failover(to: "\(target)"))"
    ) {
      try await runner.apply(
        "delete the instances of the Linode pools",
        pools.operation(.delete(disposableNodes: disposableNodes)), at: loadSite(target),
        skipsUnreachableHosts: true)
    }
  }

  /// Lists the nodes without volumes, just before a planned failover stops the primary site.
  func findDisposableNodes(at site: SiteName) async {
    guard site == .home, pools != nil else { return }
    disposableNodes = await Self.nodesToDelete(from: outline?.origin) { try await home.objects() }
  }

  /// Returns the nodes whose pool machines a move can delete, given the objects of the primary site.
  static func nodesToDelete(
    from origin: ClusterRecord.Origin?, objects: () async throws -> ClusterObjects
  ) async -> Set<String> {
    guard origin == .lastSnapshot else { return [] }
    return (try? await objects())?.nodesWithoutData ?? []
  }

  func stopPoolMachines(runningAt target: SiteName) async throws {
    guard let pools else { return }
    let caHash = await heldRecord.record.caHash
    try await runner.runBestEffort(
      "the instances of the Linode pools may still run their pods, and are still billed",
      remedy: "fix the cause, then run: \(.failover(to: "\(target)"))"
    ) {
      try await runner.apply(
        "stop the instances of the Linode pools",
        pools.operation(.powerOff(disposableNodes: disposableNodes, caHash: caHash)),
        at: home, skipsUnreachableHosts: true)
    }
  }

  /// Starts the machines that a failover has powered off.
  ///
  /// A Linode outage must not block the failback. `helix-autoscaler` does not delete a machine that stays off.
  func startPoolMachines() async throws {
    guard let pools else { return }
    try await runner.runBestEffort(
      "the instances of the Linode pools were not started",
      remedy: "in Linode Cloud Manager, power on those that have a node in: \(.poolList)"
    ) {
      try await runner.apply(
        "start the instances of the Linode pools", pools.operation(.powerOn), at: home,
        skipsUnreachableHosts: true)
    }
  }

  private func resumePools() async throws {
    guard let pools else { return }
    try await runner.runBestEffort(
      "the Linode pools were not resumed",
      remedy: "fix the cause, then apply a playbook with the role \(pools.role.name)"
    ) {
      try await runner.apply(
        "resume the Linode pools", nil, at: home, role: pools.role,
        skipsUnreachableHosts: true)
    }
  }
}
