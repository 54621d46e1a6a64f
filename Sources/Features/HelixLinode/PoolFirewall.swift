import HelixCluster
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixSpec

/// The Linode firewall shared by all pool machines.
///
/// It allows inbound traffic from the cluster's hosts and from the networks listed in linode.yaml.
struct PoolFirewall: Resource {
  let firewall: LinodeFirewall
  let location: SourceLocation?

  /// Returns the firewall's label; Linode requires 3 to 32 characters and no consecutive dashes.
  static func label(of cluster: String) -> String {
    var label = "helix-\(cluster)".split(separator: "-").joined(separator: "-").prefix(32)
    while label.hasSuffix("-") { label.removeLast() }
    return String(label)
  }

  init(_ spec: LinodeSpec, of cluster: K3sCluster) {
    let hosts = (cluster.servers + cluster.agents).map(\.address).filter(isIPAddress)
      .map { $0.contains(":") ? "\($0)/128" : "\($0)/32" }
    var seen: Set<String> = []
    firewall = LinodeFirewall(
      label: Self.label(of: cluster.name),
      networks: (hosts + spec.allowedNetworks).filter { seen.insert($0).inserted }.sorted())
    location = spec.token.location
  }

  var address: ResourceAddress {
    ResourceAddress(.provider("linode"), kind: "firewall", name: firewall.label)
  }
  private var fact: Fact<FirewallState?> { FirewallState.fact(firewall.label) }
  var requiredFacts: [FactQuery] { [FactQuery(fact, on: .linode)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let failure = facts.observation.unreachableReason(of: .linode) { return .deferred(failure) }
    let current = try facts.read(fact, on: .linode)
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
      "linode-firewall:\(label)", command: LinodeQuery.firewall(label).description,
      parse: { (answer) throws(Diagnostic) in
        guard let found = try JSONReader.read(answer.output).mapping else { return nil }
        return FirewallState(
          networks: found["networks"]?.list.map { $0.compactMap(\.text) } ?? ["other rules"],
          isDisabled: found["disabled"]?.value == .bool(true))
      }, summary: { $0?.summary ?? "absent" })
  }
}
