import HelixCluster
import HelixModel
import HelixPlan
import HelixPreflight
import HelixSpec

/// A server's keepalived configuration for a virtual IP that cluster.yaml no longer declares.
///
/// The configuration is removed when the endpoint and all nodes have stopped using the address, or when the user has
/// disabled keepalived. If a node cannot be checked, it is assumed to use the address.
struct UndeclaredVirtualIP: LeftoverResource {
  let cluster: K3sCluster
  let host: HostName

  var address: ResourceAddress { VirtualIP.address(on: host) }

  /// The facts about each node's use of the virtual IP.
  ///
  /// The nodes' resources already query the other facts that `compare` reads.
  var requiredFacts: [FactQuery] {
    K3sNodeRole.allCases.flatMap { role in
      cluster.members(role).map { FactQuery(fact($0.host, role), on: $0.host) }
    }
  }

  func exists(in observation: Observation) -> Bool {
    observation.value(of: fact(host, .server), on: host)?.address != nil
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try facts.read(fact(host, .server), on: host)
    guard let value = state.address else {
      return .unchanged(reason: "keepalived is not configured")
    }
    guard state.isEnabled else {
      return removalOutcome(of: value, reason: "keepalived is disabled")
    }
    var found = reasonToKeepForEndpoint(of: value, facts.observation)
    if found == nil { found = try reasonToKeepForNodes(of: value, &facts) }
    guard let use = found else {
      return removalOutcome(of: value, reason: "neither the endpoint nor any node uses \(value)")
    }
    let observation = facts.observation
    let first = cluster.servers.first {
      observation.value(of: fact($0.host, .server), on: $0.host)?.isEnabled == true
    }
    let warning = Diagnostic(
      "keepalived still provides virtual IP \(value), which cluster.yaml no longer declares",
      reason: use.reason, remedy: use.remedy, severity: .warning)
    return .unchanged(reason: use.reason, warning: first?.host == host ? warning : nil)
  }

  private func fact(_ node: HostName, _ role: K3sNodeRole) -> Fact<VirtualIPUse> {
    VirtualIPUse.fact(endpoint: cluster.endpoint, cluster.dataDirectory(of: node, role))
  }

  private func removalOutcome(of value: String, reason: String) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .delete, fields: [FieldChange("virtual IP", before: value)], reason: reason,
        // Clients can use a new endpoint only after the servers have certificates for it.
        dependencies: Dependency.on(
          cluster.servers.map { ClusterState.service($0.host) }, .succeededIfChanged),
        steps: [
          step(
            "remove", "remove the keepalived configuration of virtual IP \(value) on \(host)",
            on: host, run: renderScript("\(ScriptLibrary.keepalived)\nhelix_remove_keepalived"))
        ]))
  }
}

extension UndeclaredVirtualIP {
  /// The reason the virtual IP may still be in use, and the remedy.
  private typealias ReasonToKeep = (reason: String, remedy: Remedy)

  private var disableRemedy: Remedy {
    let servers = cluster.servers.map(\.host.rawValue).joined(separator: ",")
    return "disable keepalived, and the next apply removes its configuration:"
      + " \(.asRoot("systemctl disable --now keepalived", on: HostName(servers)))"
  }

  private func reasonToKeepIfUnsure(_ reason: String) -> ReasonToKeep {
    (reason, "if nothing needs the address, \(disableRemedy)")
  }

  /// Returns a reason to keep the virtual IP if the endpoint may point to it.
  ///
  /// All servers are checked, because a DNS name may resolve differently on each server.
  private func reasonToKeepForEndpoint(of value: String, _ observation: Observation)
    -> ReasonToKeep?
  {
    guard let endpoint = cluster.endpoint else { return nil }
    let results: [(host: HostName, isEndpoint: Bool?)] = cluster.servers.compactMap { server in
      let use = observation.value(of: fact(server.host, .server), on: server.host)
      return use?.address == value ? (server.host, use?.isEndpoint) : nil
    }
    if endpoint == value || results.contains(where: { $0.isEndpoint == true }) {
      return (
        "the endpoint \(endpoint) uses the address",
        "to keep it, set endpoint: { address: \(yamlScalar(value)) }; to hand it to kube-vip or a load"
          + " balancer, \(disableRemedy)"
      )
    }
    guard !isIPAddress(endpoint), let server = results.first(where: { $0.isEndpoint == nil })?.host
    else { return nil }
    return reasonToKeepIfUnsure(
      "the endpoint \(endpoint) does not resolve on \(server), and may use the address")
  }

  private func reasonToKeepForNodes(of value: String, _ facts: inout FactReader) throws(Diagnostic)
    -> ReasonToKeep?
  {
    for role in K3sNodeRole.allCases {
      for member in cluster.members(role) {
        if let use = try reasonToKeep(of: value, by: member.host, role, &facts) { return use }
      }
    }
    let nodes = try ClusterState.read(cluster, for: .apply, &facts).nodes
    guard !nodes.isEmpty else {
      return reasonToKeepIfUnsure("no server lists the nodes of the cluster")
    }
    return Set(nodes.keys).subtracting(cluster.members.map(\.nodeName)).min().map {
      reasonToKeepIfUnsure("\($0) is not in the inventory, and may use the address")
    }
  }

  private func reasonToKeep(
    of value: String, by node: HostName, _ role: K3sNodeRole, _ facts: inout FactReader
  ) throws(Diagnostic) -> ReasonToKeep? {
    guard facts.isReachable(node) else {
      return reasonToKeepIfUnsure("\(node) is unreachable, and may use the address")
    }
    let config = try facts.read(InstalledConfig.fact, on: node)
    let unit = try facts.read(InstalledUnit.fact(role), on: node)
    guard let settings = EffectiveSettings(config, unit, role) else {
      return reasonToKeepIfUnsure("the config of \(node) cannot be read, and may use the address")
    }
    if let name = settings.joinURL.flatMap({ possibleVirtualIPHost(for: value, in: $0) }) {
      return (
        "\(node) is configured to join through \(name)",
        "apply replaces that address in the config.yaml of an agent; if it remains and nothing needs"
          + " it, \(disableRemedy)"
      )
    }
    guard role == .agent, let url = try facts.read(fact(node, role), on: node).balancerURL,
      let name = possibleVirtualIPHost(for: value, in: url)
    else { return nil }
    return (
      "the agent on \(node) falls back to \(name) until it restarts",
      "restart the agent, which leaves its pods running: \(.restart(node))"
    )
  }

  /// Returns the URL's host if that host may refer to the virtual IP.
  ///
  /// Any unknown DNS name counts as a possible match.
  private func possibleVirtualIPHost(for value: String, in url: String) -> String? {
    let name = urlAuthority(of: url).host
    if isIPAddress(name) { return name == value.lowercased() ? name : nil }
    let known = cluster.servers.map(\.address) + [cluster.endpoint].compactMap(\.self)
    return known.contains { $0.lowercased() == name } ? nil : name
  }
}

/// One node's use of the virtual IP, as Scripts/vip-use-fact.sh reports it.
struct VirtualIPUse: Sendable, Hashable {
  /// The virtual IP in a keepalived configuration that helix-infra wrote.
  var address: String?
  /// Whether keepalived is running or enabled at boot.
  var isEnabled: Bool
  /// Whether the endpoint resolves to the virtual IP, or nil if the lookup fails.
  var isEndpoint: Bool?
  /// The default server of the agent's load balancer.
  var balancerURL: String?

  static func fact(endpoint: String?, _ directory: K3sDataDirectory) -> Fact<VirtualIPUse> {
    Fact<VirtualIPUse>(
      "k3s-address-use",
      command: .vipUseFact(endpoint: endpoint ?? "", directory: directory.path),
      parse: { (answer) throws(Diagnostic) in
        guard answer.status == 0 else {
          throw Diagnostic("cannot read whether the node uses a virtual IP")
        }
        let lines = FactLines(answer.output)
        return VirtualIPUse(
          address: lines["address"], isEnabled: lines.has("enabled"),
          isEndpoint: lines["endpoint"].map { $0 == "same" }, balancerURL: lines["balancer"])
      },
      summary: {
        "\($0.address ?? "none") \($0.isEnabled) \($0.isEndpoint == true) \($0.balancerURL ?? "")"
      })
  }
}
