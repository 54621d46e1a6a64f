import HelixCluster
import HelixModel
import HelixPlan

/// Checks that a new node can use the address of the server through which it joins.
struct JoinAddressCheck {
  private let node: K3sNode
  private let server: K3sCluster.Member

  /// Returns nil if the node does not join through a server's own address.
  init?(_ node: K3sNode, _ facts: inout FactReader) {
    guard let state = try? facts.read(K3sHostState.fact, on: node.host),
      let point = try? ClusterState.read(node, &facts).membership(of: node, state).joinPoint,
      let server = node.cluster.servers.first(where: { node.cluster.joinURL($0) == point.url })
    else { return nil }
    (self.node, self.server) = (node, server)
  }

  /// The fact whose value is false if the node cannot resolve the address; nil for an IP address.
  var fact: Fact<Bool>? {
    guard !isIPAddress(server.joinAddress), !isLoopback(server.joinAddress) else { return nil }
    // getent exits with 2 for an unknown name.
    return Fact<Bool>(
      "resolves:\(server.joinAddress)",
      command:
        "timeout 10 getent ahosts \(shellQuoted(server.joinAddress)) >/dev/null; echo \"$?\"",
      parse: { (answer) throws(Diagnostic) in answer.output.trimmingWhitespace != "2" },
      summary: { "\($0)" })
  }

  func problem(_ observation: Observation) -> HostProblem? {
    let isLocal: Bool = isLoopback(server.joinAddress)
    guard isLocal || fact.flatMap({ observation.value(of: $0, on: node.host) }) == false else {
      return nil
    }
    return node.problem(
      "join-address",
      "\(node.host) cannot join through \(server.joinAddress), the address of \(server.host)",
      reason: isLocal
        ? "on \(node.host), that address is the node itself"
        : "\(node.host) cannot resolve that name",
      remedy:
        "set node-ip in the k3s_config variable of \(server.host) to an address that the other nodes can reach",
      fixedBy: isLocal
        ? [] : ["/etc/hosts", "/etc/resolv", "/etc/systemd/resolved", "tailscale", "tailscaled"])
  }
}
