import HelixCluster
import HelixClusterRecord
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
import HelixVolumes

/// The removal of the objects that ServiceLB has left in etcd while a target's override enabled it.
extension FailoverSites {
  func removeServiceLB(at name: SiteName) async throws {
    let hasOverride = home.inventory.siteTargets.contains {
      $0.k3s.settings(of: .server)["disable"] != nil
    }
    guard hasOverride else { return }
    try await runner.runBestEffort(
      "the objects of ServiceLB were not removed",
      remedy: "remove them as described in docs/guides/failover-targets.md"
    ) {
      let site = try loadSite(name)
      let cluster = try K3sCluster(
        site.inventory.failoverSpecs().cluster, inventory: site.inventory, managed: [])
      guard cluster.serverSettings["disable"]?.items.contains("servicelb") == true else { return }
      let api = try await site.objects().api
      let phase = PhaseChange(
        type: "servicelb", title: "remove the objects of ServiceLB", host: api.host,
        reason: "ServiceLB is disabled at this site",
        instructions: [.run(script: Self.serviceLBRemovalScript(api.kubectl))], timeout: 300)
      try await runner.apply(phase, at: site, skipsUnreachableHosts: true)
    }
  }

  static func serviceLBRemovalScript(_ kubectl: ScriptLibrary) -> String {
    renderScript(.removeServicelb(kubectl: kubectl))
  }
}
