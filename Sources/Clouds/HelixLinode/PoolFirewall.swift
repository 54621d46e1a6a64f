import HelixCluster
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixSpec

/// The Linode firewall shared by all pool machines.
///
/// It allows inbound traffic from the cluster's hosts and from the networks listed in linode.yaml.
struct PoolFirewall: Resource {
  let cluster: K3sCluster
  let spec: LinodeSpec

  var label: String { Self.label(of: cluster.name) }
  var location: SourceLocation? { spec.token.location }

  /// Returns the firewall's label; Linode requires 3 to 32 characters and no consecutive dashes.
  static func label(of cluster: String) -> String {
    var label = "helix-\(cluster)".split(separator: "-").joined(separator: "-").prefix(32)
    while label.hasSuffix("-") { label.removeLast() }
    return String(label)
  }

  var address: ResourceAddress {
    ResourceAddress(.provider("linode"), kind: "firewall", name: label)
  }
  private var fact: Fact<FirewallState?> { FirewallState.fact(label) }
  var requiredFacts: [FactQuery] { cluster.facts.clusterState + [FactQuery(fact, on: .linode)] }

  /// Returns the networks to allow, which include the node addresses of a host that has a DNS name.
  private func networks(current: FirewallState?, _ facts: inout FactReader) throws(Diagnostic)
    -> [String]
  {
    var addresses = cluster.members.map(\.address).filter(isIPAddress)
    var networks = spec.allowedNetworks
    for member in cluster.members where !isIPAddress(member.address) {
      let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
      addresses += clusterState.nodes[member.nodeName]?.addresses ?? []
      // Without the node list, any existing rule may be that of this host.
      if clusterState.runningServers.isEmpty { networks += current?.networks ?? [] }
    }
    networks += addresses.map { $0.contains(":") ? "\($0)/128" : "\($0)/32" }
    return Set(networks).filter { CIDR($0) != nil }.sorted()
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let failure = facts.observation.unreachableReason(of: .linode) { return .deferred(failure) }
    let current = try facts.read(fact, on: .linode)
    let firewall = LinodeFirewall(label: label, networks: try networks(current: current, &facts))
    let hasRules = current?.networks.sorted() == firewall.networks
    let isDisabled = current?.isDisabled == true
    guard !hasRules || isDisabled else { return .unchanged(reason: "rules are up to date") }
    let text = { (networks: [String]) in networks.map { "\($0)\n" }.joined() }
    var fields: [FieldChange] = []
    if isDisabled { fields.append(FieldChange("status", before: "disabled", after: "enabled")) }
    if !hasRules {
      let diff = unifiedDiff(from: text(current?.networks ?? []), to: text(firewall.networks))
      fields.append(FieldChange("allowed networks", diff: diff))
    }
    let difference = isDisabled ? "firewall is disabled" : "rules have changed"
    return .change(
      ResourceChange(
        current == nil ? .create : .update, fields: fields,
        reason: current == nil ? "firewall does not exist" : difference,
        steps: [
          step(
            "write", "configure Linode firewall \(firewall.label)", on: .controller,
            [.linode(.write(firewall))])
        ]))
  }
}

/// A firewall as Linode reports it.
struct FirewallState: Sendable, Hashable {
  /// The networks allowed by the firewall's rules.
  var networks: [String]
  var isDisabled: Bool

  private var summary: String {
    (networks + (isDisabled ? ["disabled"] : [])).joined(separator: " ")
  }

  /// Returns the fact that reads a firewall by label.
  ///
  /// The fact's value is nil if the firewall does not exist.
  static func fact(_ label: String) -> Fact<FirewallState?> {
    Fact<FirewallState?>(
      "linode-firewall:\(label)", command: Script(LinodeQuery.firewall(label).description),
      parse: { (answer) throws(Diagnostic) in
        guard let found = try JSONReader.read(answer.output).mapping else { return nil }
        return FirewallState(
          networks: found["networks"]?.list.map { $0.compactMap(\.text) } ?? ["other rules"],
          isDisabled: found["disabled"]?.value == .bool(true))
      }, summary: { $0?.summary ?? "absent" })
  }
}
