import HelixCluster
import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The checks that the machines of a pool can reach the cluster, and its pods.
extension LinodePool {
  var ciliumQueries: [FactQuery] {
    guard !api.cluster.providesNetwork else { return [] }
    return api.cluster.servers.map { FactQuery(CiliumSettings.fact, on: $0.host) }
  }

  /// Returns a warning if nothing that helix-infra can see leads to a private join address.
  func privateAddressWarning(_ script: JoinScript) -> Diagnostic? {
    guard pool.userData == nil, !script.startsVPN, isPrivateHost(script.serverAddress.lowercased())
    else { return nil }
    return Diagnostic(
      "the machines of pool \(name) may be unable to reach \(script.serverAddress)",
      reason: "the address is private, and the pool has no user-data that starts a VPN",
      remedy:
        "follow the Tailscale recipe in docs/guides/linode.md#connect-nodes-behind-nat; to test a route that"
        + " you already have, run \(.checkPool(name))",
      at: pool.name.location, severity: .warning)
  }

  /// Returns a warning if Cilium uses native routing, whose direct routes need one layer 2 network.
  func nativeRoutingWarning(_ observation: Observation, on server: HostName) -> Diagnostic? {
    guard let answer = observation.value(of: CiliumSettings.fact, on: server),
      let cilium = answer, cilium.usesNativeRouting
    else { return nil }
    return Diagnostic(
      "Cilium uses native routing, so pods in pool \(pool.name.value) may not reach other nodes",
      reason: "the network between Linode and your nodes does not route pod addresses",
      remedy: "unless your VPN routes them, set \(cilium.tunnelValues) in Cilium's Helm values",
      at: pool.name.location, severity: .warning)
  }
}
