package import HelixModel

/// The validated name and hosts of a cluster that does not exist yet.
package struct NewInventory: Sendable {
  package let name: String
  private let servers: [String]
  private let agents: [String]
  private let user: String?

  /// - Throws: a diagnostic for each invalid argument.
  package init(
    name: String, servers: [String], agents: [String], user: String?
  ) throws(Diagnostics) {
    (self.name, self.servers, self.agents, self.user) = (name, servers, agents, user)
    let problems =
      [Self.problem(ofName: name), serversProblem, userProblem].compactMap(\.self)
      + (servers + agents).uniqued().compactMap(Self.problem(ofAddress:)) + duplicateAddressProblems
    guard problems.isEmpty else { throw Diagnostics(problems) }
  }

  package var addresses: [String] { servers + agents }

  /// The hosts file, with the groups `server` and `agent`.
  package var hostsFile: String {
    let variables = user.map { "  vars:\n    ansible_user: \(yamlText($0))\n" } ?? ""
    return "# An Ansible inventory. The name of a host is also the name of its Kubernetes node.\n"
      + "all:\n\(variables)  children:\n" + groupYAML("server", servers)
      + groupYAML("agent", agents)
  }

  /// Alternative pod and Service networks, if a host's address is inside the k3s default networks.
  package var replacementNetworks: (pods: String, services: String)? {
    let addresses = (servers + agents).filter(\.looksLikeAddress)
    let free = stride(from: 42, to: 255, by: 10).first { octet in
      !addresses.contains { $0.hasPrefix("10.\(octet).") || $0.hasPrefix("10.\(octet + 1).") }
    }
    guard let free, free != 42 else { return nil }
    return ("10.\(free).0.0/16", "10.\(free + 1).0.0/16")
  }

  private func groupYAML(_ name: String, _ addresses: [String]) -> String {
    let hosts = addresses.enumerated().map { index, address in
      "        \(name)-\(index + 1):\n          ansible_host: \(Self.addressYAML(address))\n"
    }
    return "    \(name):\n      hosts:\n" + hosts.joined()
  }

  private static func addressYAML(_ address: String) -> String {
    address.looksLikeAddress ? address : yamlText(address)
  }

  /// Returns the error for an invalid cluster name.
  package static func problem(ofName name: String) -> Diagnostic? {
    guard !DNSName.isLabel(name) else { return nil }
    let suggestion = DNSName.suggestion(for: name.replacing(".", with: "-"))
    return Diagnostic(
      "invalid cluster name \"\(name)\"", reason: DNSName.rule + "; the limit is 63 characters",
      remedy: "use a name such as \(suggestion == "node-1" ? "home" : suggestion)")
  }

  private var serversProblem: Diagnostic? {
    guard servers.isEmpty else { return nil }
    return Diagnostic(
      "--agent, --user, --k3s-version and --vip require --server",
      reason: "a new cluster needs at least one server",
      remedy: "add --server ADDRESS, or omit these options to adopt a running cluster")
  }

  private var userProblem: Diagnostic? {
    guard let user, user.isEmpty || user.hasPrefix("-") || !isPlain(user, and: "._-@") else {
      return nil
    }
    return Diagnostic(
      "invalid user name \"\(user)\"",
      reason: "--user accepts letters, digits and the characters . _ - @, and no leading dash",
      remedy: "omit --user, and set ansible_user in the inventory afterwards")
  }

  private static func problem(ofAddress address: String) -> Diagnostic? {
    guard !isAddress(address) else { return nil }
    let bare = String(address.split(separator: "@").last ?? "").withoutSchemeAndPort
    let remedy: Remedy =
      if address.contains(",") {
        "separate addresses with spaces"
      } else if isAddress(bare), !address.contains("/") {
        "use \(bare); pass a user with --user, and set a port as ansible_port in the inventory"
      } else {
        "use an address such as 192.168.1.11, 2001:db8::11 or node1.example.org"
      }
    return Diagnostic(
      "invalid address \"\(address)\"",
      reason: "an address must be an IPv4 address, an IPv6 address or a DNS name", remedy: remedy)
  }

  private static func isAddress(_ text: String) -> Bool {
    IPAddress(text) != nil
      || isPlain(text, and: ".-") && DNSName.isSubdomain(text.lowercased())
        && !text.looksLikeAddress
  }

  /// An error for each duplicate address.
  ///
  /// IP addresses are compared by value, and DNS names are compared case-insensitively.
  private var duplicateAddressProblems: [Diagnostic] {
    var seen: Set<[UInt8]> = []
    let repeated = (servers + agents).filter { address in
      !seen.insert(IPAddress(address)?.bytes ?? Array(address.lowercased().utf8)).inserted
    }
    return repeated.uniqued().map { address in
      Diagnostic(
        "the address \(address) is specified more than once",
        reason: "a host has only one role, and a server already includes an agent",
        remedy: "specify each host once, with either --server or --agent")
    }
  }
}
