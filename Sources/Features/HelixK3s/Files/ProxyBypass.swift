import HelixCluster
import HelixModel
import HelixSpec

/// Builds a node's `NO_PROXY` list, so that k3s reaches cluster addresses directly.
///
/// The list depends only on cluster.yaml and the node's own subnets, so adding a node does not restart existing nodes.
struct ProxyBypass {
  private let node: K3sNode
  private let declaredEnvironment: EnvironmentFile
  private let machine: MachineFacts

  /// k3s passes `CONTAINERD_NAME` to containerd as `NAME` (k3s pkg/agent/containerd/containerd.go).
  private static let containerdPrefix = "CONTAINERD_"
  private static let noProxyVariableNames = ["NO_PROXY", "no_proxy"]

  /// Returns nil if the environment sets no proxy.
  init?(_ node: K3sNode, _ declared: EnvironmentFile, _ machine: MachineFacts) {
    let proxies = ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"]
      .flatMap { [$0, Self.containerdPrefix + $0] }
    guard proxies.contains(where: { declared.variables[$0].map { $0.plain != "" } ?? false })
    else { return nil }
    (self.node, self.declaredEnvironment, self.machine) = (node, declared, machine)
  }

  /// The declared environment, with the derived entries appended to `NO_PROXY`.
  var environment: EnvironmentFile {
    var environment = declaredEnvironment
    for prefix in ["", Self.containerdPrefix] {
      let names = Self.noProxyVariableNames.map { prefix + $0 }
      let declaredNames = names.filter { declaredEnvironment.variables[$0] != nil }
      // Extend CONTAINERD_NO_PROXY only if it is declared. Otherwise containerd inherits NO_PROXY.
      guard prefix.isEmpty || !declaredNames.isEmpty else { continue }
      let list = noProxyList(after: declaredNames.compactMap { declaredEnvironment.variables[$0] })
      for name in [names[0]] + declaredNames { environment.variables[name] = list }
    }
    return environment
  }

  private func noProxyList(after userLists: [TemplateText]) -> TemplateText {
    let plain = userLists.compactMap(\.plain).flatMap(Self.entries)
    // curl accepts the wildcard only as the whole value.
    guard !plain.contains("*") else { return "*" }
    let secret = userLists.filter { $0.plain == nil }.flatMap { $0.parts + [.literal(",")] }
    return TemplateText(
      joining: secret + [.literal((plain + derivedEntries).uniqued().joined(separator: ","))])
  }

  private static func entries(of list: String) -> [String] {
    list.split(separator: ",").map { $0.trimmingWhitespace }.filter { !$0.isEmpty }
  }

  /// The `NO_PROXY` entries for loopback, the node's subnets, and the cluster's networks and domains.
  ///
  /// k3s adds the cluster's networks and domains only on servers, and never adds node addresses (k3s
  /// pkg/server/server.go, `setNoProxyEnv`).
  private var derivedEntries: [String] {
    let settings = node.cluster.serverSettings
    let pods = node.cluster.podNetworks
    let services =
      settings["service-cidr"]?.items
      ?? [pods.first?.base.family == .ipv6 ? "fd00:43::/112" : "10.43.0.0/16"]
    let domain = settings["cluster-domain"]?.texts.last ?? "cluster.local"
    return ["localhost", "127.0.0.0/8", "::1"] + subnets + pods.map(\.description) + services
      + [".svc", ".\(domain)"]
  }

  /// The subnets of the interfaces from which k3s may take the node's address.
  ///
  /// Single-address subnets are skipped, because a virtual IP moves between servers. IPv6 subnets are included only if
  /// the cluster uses IPv6, because providers change IPv6 prefixes.
  private var subnets: [String] {
    let settings = node.cluster.settings(of: node.host, node.role)
    let addresses = ((settings["node-ip"]?.items ?? []) + [node.member.address])
      .compactMap { IPAddress($0) }
    let names =
      machine.interfaces.filter { addresses.contains($0.network.base) }.map(\.name)
      + [machine.defaultInterface].compactMap(\.self) + (settings["flannel-iface"]?.texts ?? [])
    let families = [.ipv4] + (node.cluster.podNetworks.map(\.base) + addresses).map(\.family)
    return machine.interfaces.filter { names.contains($0.name) }.map(\.network)
      .filter { families.contains($0.base.family) && $0.length < $0.base.bytes.count * 8 }
      .map(\.subnet).uniqued().sorted()
  }
}

// MARK: - Warnings

extension ProxyBypass {
  /// Returns a warning if the node would reach the endpoint or another node through the proxy.
  func proxiedTrafficWarning(_ clusterState: ClusterState) -> Diagnostic? {
    // Skip the check if NO_PROXY is secret, or if only containerd has a proxy (which cluster traffic does not use).
    guard let list = environment.variables["NO_PROXY"]?.plain, list != "*",
      ["HTTPS_PROXY", "https_proxy"].contains(where: { declaredEnvironment.variables[$0] != nil })
    else { return nil }
    let entries = Self.entries(of: list.lowercased())
    let networks = entries.compactMap { CIDR(addressOrNetwork: $0) }
    let uncovered = clusterDestinations(clusterState).filter { destination in
      guard let address = IPAddress(destination) else {
        return !entries.contains { Self.matchesEntry(destination.lowercased(), $0) }
      }
      return !networks.contains { $0.contains(address) }
    }
    guard !uncovered.isEmpty else { return nil }
    return Diagnostic(
      "NO_PROXY does not cover \(shortList(uncovered))",
      reason: "k3s would send cluster traffic for these addresses through the proxy",
      remedy: "add their subnets or domains to NO_PROXY in k3s.environment",
      at: .source(declaredEnvironment.location), severity: .warning)
  }

  /// The addresses that the node connects to: agents connect only to the endpoint and the servers.
  private func clusterDestinations(_ clusterState: ClusterState) -> [String] {
    let cluster = node.cluster
    let roles = node.role == .server ? K3sNodeRole.allCases : [.server]
    let nodes = roles.flatMap { role in
      cluster.members(role).flatMap { member in
        clusterState.nodes[member.nodeName].flatMap { $0.addresses.isEmpty ? nil : $0.addresses }
          ?? cluster.settings(of: member.host, role)["node-ip"]?.items
          ?? [member.address].filter(isIPAddress)
      }
    }
    let pools = clusterState.nodes.values.filter { node.role == .server && $0.pool != nil }
    let joinAddresses = cluster.endpoint.map { [$0] } ?? cluster.servers.map(\.address)
    return (joinAddresses + nodes + pools.flatMap(\.addresses).sorted()).uniqued()
  }

  /// Returns whether a host name matches a `NO_PROXY` entry (golang.org/x/net/http/httpproxy).
  ///
  /// `example.com` matches the domain and its subdomains. `.example.com` matches only the subdomains.
  private static func matchesEntry(_ name: String, _ entry: String) -> Bool {
    let domain = entry.hasPrefix("*.") ? String(entry.dropFirst()) : entry
    return domain.hasPrefix(".")
      ? name.hasSuffix(domain) : name == domain || name.hasSuffix(".\(domain)")
  }

  /// Returns a warning if the derived `NO_PROXY` overrides the value in the user's environment file.
  ///
  /// `variables` lists the names defined in that file.
  func overrideWarning(_ variables: [String]) -> Diagnostic? {
    guard Self.noProxyVariableNames.contains(where: variables.contains),
      Self.noProxyVariableNames.allSatisfy({ declaredEnvironment.variables[$0] == nil })
    else { return nil }
    return Diagnostic(
      "k3s.environment overrides NO_PROXY in \(K3sPaths.environment(node.role))",
      reason: "with a proxy, helix-infra sets NO_PROXY, and systemd uses the last value",
      remedy: "move the entries of that file to NO_PROXY in k3s.environment",
      at: .source(declaredEnvironment.location), severity: .warning)
  }
}
