import HelixCluster
import HelixKubernetes
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The built-in role that refuses a plan in which playbooks/tailscale.yaml would disrupt the cluster.
package enum TailscaleCheckRole: BuiltInRole {
  package static let role: RoleSpec = RoleSpec(name: "helix.infra.tailscale_check")
  fileprivate static let kind: String = "tailscale-check"

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    let spec: ClusterSpec = try call.clusterSpec(in: inventory, for: role)
    let cluster: K3sCluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let nodes: [any Resource] = cluster.members.filter { call.hosts.contains($0.host) }
      .map { TailscaleNodeCheck(node: $0) }
    return cluster.providesNetwork ? nodes : [TailscaleCiliumCheck(cluster: cluster)] + nodes
  }
}

/// Checks that a running Cilium can use Tailscale, and keeps its MTU when Tailscale's interface appears.
private struct TailscaleCiliumCheck: Resource {
  /// The MTU of Tailscale's interface (tailscale/tailscale net/tstun/mtu.go); Cilium subtracts its own overhead.
  private static let mtu: Int = 1280

  /// Unlike `CiliumSettings.fact`, this fact does not mistake a failed request for a cluster without Cilium.
  private static let fact: Fact<CiliumSettings?> = Fact(
    "cilium-for-tailscale",
    command: "\(CiliumSettings.library)\nhelix_served && helix_list_cilium",
    parse: { (answer) throws(Diagnostic) in
      guard answer.status == 0 else { throw unreadableError }
      return CiliumSettings(answer.output)
    },
    summary: { requiredValues(of: $0).joined(separator: ", ") })

  private static let unreadableError: Diagnostic = Diagnostic(
    "cannot check whether Tailscale would change the pod network",
    reason: "no server has reported the settings of Cilium",
    remedy: "check the servers with \(.status); playbooks/linode.yaml alone needs no such check")

  let cluster: K3sCluster

  var address: ResourceAddress {
    ResourceAddress(.cluster, kind: TailscaleCheckRole.kind, name: "cilium")
  }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState + cluster.servers.map { FactQuery(Self.fact, on: $0.host) }
  }

  private static func requiredValues(of cilium: CiliumSettings?) -> [String] {
    guard let cilium else { return [] }
    return (cilium.usesNativeRouting ? [cilium.tunnelValues] : [])
      + (cilium.detectsMTU ? ["MTU=\(mtu)"] : [])
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state: ClusterState = try ClusterState.read(cluster, for: .apply, &facts)
    guard !state.isNew else { return .unchanged(reason: "the cluster has no pod network yet") }
    guard let server = state.runningServers.first else { return .refused(Self.unreadableError) }
    let cilium: CiliumSettings? = try facts.read(Self.fact, on: server.host)
    let values: [String] = Self.requiredValues(of: cilium)
    guard !values.isEmpty else { return .unchanged(reason: "the pod network is not affected") }
    let reasons: [String?] = [
      cilium?.usesNativeRouting == true ? "the recipe carries only tunneled pod traffic" : nil,
      cilium?.detectsMTU == true
        ? "without an explicit MTU, Cilium would adopt Tailscale's on every node, also on the LAN"
        : nil,
    ]
    return .refused(
      Diagnostic(
        "Cilium is not configured for Tailscale",
        reason: reasons.compactMap(\.self).joined(separator: "; "),
        remedy: "set \(values.joined(separator: ", ")) in Cilium's Helm values, restart its agents,"
          + " and then run \(.apply)"))
  }
}

/// Checks that a node loses nothing when the recipe logs it in again and resets its Tailscale settings.
private struct TailscaleNodeCheck: Resource {
  /// The address ranges of a tailnet (tailscale/tailscale net/tsaddr/tsaddr.go).
  private static let tailnet: [CIDR] = ["100.64.0.0/10", "fd7a:115c:a1e0::/48"].compactMap {
    CIDR($0)
  }

  /// The settings that others rely on, unless they are the recipe's own (tailscale/tailscale ipn/prefs.go).
  private static let fact: Fact<[String]> = Fact(
    "tailscale-settings",
    command: #"""
      timeout 10 tailscale debug prefs 2>/dev/null | tr -d ' \t\n"' |
        grep -oE 'RunSSH:true|Advertise(Routes|Tags):\[[^]]+]'
      """#,
    parse: { (answer) throws(Diagnostic) in
      answer.output.contains("tag:k3s-node")
        ? [] : answer.output.split(separator: "\n").map(String.init)
    },
    summary: { $0.joined(separator: ", ") })

  let node: K3sCluster.Member

  var address: ResourceAddress { ResourceAddress(host: node.host, kind: TailscaleCheckRole.kind) }
  var requiredFacts: [FactQuery] { [FactQuery(Self.fact, on: node.host)] }

  private var isReachedThroughTailscale: Bool {
    guard let address = IPAddress(node.address) else { return node.address.hasSuffix(".ts.net") }
    return Self.tailnet.contains { $0.contains(address) }
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard !isReachedThroughTailscale else {
      return .refused(
        Diagnostic(
          "\(node.host) has the Tailscale address \(node.address) in the inventory",
          reason:
            "the recipe advertises that address as a route, and a new login can disconnect it",
          remedy: "set ansible_host to the node's LAN address; if the nodes already communicate"
            + " through Tailscale, they do not need this playbook", at: node.place))
    }
    let settings: [String] = try facts.read(Self.fact, on: node.host)
    guard !settings.isEmpty else { return .unchanged(reason: "no Tailscale setting is lost") }
    return .refused(
      Diagnostic(
        "\(node.host) would lose Tailscale settings: \(settings.joined(separator: ", "))",
        reason: "the recipe logs the node in as tag:k3s-node, and resets its other settings",
        remedy: "add the settings that you need to your copy of the recipe; then, from the LAN,"
          + " log the node out: \(.asRoot("tailscale logout", on: node.host))", at: node.place))
  }
}
