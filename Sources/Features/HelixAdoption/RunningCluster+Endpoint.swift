import HelixCluster
import HelixModel

extension RunningCluster {
  /// The virtual IP that helix-infra provides on every server; without it in cluster.yaml, `apply` would remove it.
  var virtualIP: String? {
    let addresses: Set<String?> = Set(servers.map(\.files.virtualIP))
    return addresses.count == 1 ? addresses.first ?? nil : nil
  }

  /// The join address to import as `k3s.endpoint`, and a note for each rejected join address.
  var endpoint: (address: String?, notes: [Diagnostic]) {
    var usable: [String] = []
    var notes: [Diagnostic] = []
    for (host, port) in nodes.compactMap(\.settings.joinURL).uniqued().map(urlAuthority)
    where !host.isEmpty && !belongsToServer(host) {
      guard let reason = endpointRejectionReason(host, port: port) else {
        usable.append(host)
        continue
      }
      notes.append(
        Diagnostic(
          "nodes join through \(host), which is not imported as k3s.endpoint", reason: reason,
          remedy: "without k3s.endpoint, helix-infra configures the address of a server at each"
            + " node's next restart", severity: .note))
    }
    return (usable.first, notes.uniqued())
  }

  private func belongsToServer(_ host: String) -> Bool {
    if servers.contains(where: { $0.hasNameOrAddress(host) }) { return true }
    // Treat an address in every server's `tls-san` as a virtual IP, even though one server currently holds it.
    let isVirtual = servers.count > 1 && isInEveryServerCertificate(host)
    return !isVirtual && servers.contains { $0.machine.addresses.contains(host) }
  }

  private func isInEveryServerCertificate(_ host: String) -> Bool {
    servers.allSatisfy { $0.settings.all["tls-san"]?.items.contains(host) == true }
  }

  private func endpointRejectionReason(_ host: String, port: String?) -> String? {
    if isLoopback(host) { return "other machines cannot reach a loopback address" }
    if let agent = agents.first(where: { $0.hasNameOrAddress(host) }) {
      return "it is the address of the agent \(agent.host.name)"
    }
    guard isIPAddress(host) || isNodeName(host) else {
      return "an endpoint must be an IP address or a DNS name without underscores or a final dot"
    }
    if port != "6443" { return "an endpoint must use port 6443" }
    return isInEveryServerCertificate(host) ? nil : "it is not in the tls-san of every server"
  }
}

extension RunningNode {
  /// Returns whether a lowercase name or address identifies this node.
  fileprivate func hasNameOrAddress(_ other: String) -> Bool {
    let configured = ["node-ip", "node-external-ip"].flatMap { settings.all[$0]?.items ?? [] }
    let names = [host.name.rawValue, host.connection.address, name, machine.hostname]
    let identifiers = (names + configured + (liveNode?.addresses ?? [])).map { $0.lowercased() }
    // Match HOSTNAME.local but no other domain: k3s.example.org may be a load balancer, not the node named k3s.
    return identifiers.contains(other) || other == "\(machine.hostname.lowercased()).local"
  }
}
