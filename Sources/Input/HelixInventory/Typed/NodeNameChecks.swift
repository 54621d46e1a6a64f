internal import HelixModel

/// Checks that every node has a valid name, and that no host name or node name refers to two hosts.
///
/// Names must be unambiguous, because commands accept both host names and node names, and because a permanently lost
/// server is removed by its node name.
enum NodeNameChecks {
  static func problems(of nodes: [Host], _ configs: [HostName: Mapping]) -> [Diagnostic] {
    var problems: [Diagnostic] = []
    var owners: [String: HostName] = [:]
    for host in nodes {
      let declared = configs[host.name]?["node-name"]
      if let problem = invalidNodeNameError(of: host, declared) { problems.append(problem) }
      let nodeName: String = declared?.scalarText ?? host.name.rawValue
      if (64...253).contains(nodeName.utf8.count) {
        problems.append(
          Diagnostic(
            "the node name \"\(nodeName)\" is longer than 63 characters",
            reason:
              "the kubelet puts it in the label kubernetes.io/hostname, and could not register the node",
            remedy: "set a shorter node-name in the host's k3s_config variable",
            at: declared?.location ?? host.location))
      }
      var names = [(host.name.rawValue, host.location)]
      if let declared, let name = declared.scalarText { names.append((name, declared.location)) }
      for (name, location) in names {
        let owner = owners[name.lowercased()] ?? host.name
        owners[name.lowercased()] = owner
        guard owner != host.name else { continue }
        problems.append(
          Diagnostic(
            "the name \"\(name)\" refers to both \(owner) and \(host.name)",
            reason: "a node name must differ from the node names and host names of all other nodes",
            remedy: "give each host its own node-name, or rename one of the hosts", at: location))
      }
    }
    return problems
  }

  private static func invalidNodeNameError(of host: Host, _ declared: YAMLNode?) -> Diagnostic? {
    let hostName = host.name.rawValue
    guard let declared else {
      guard !DNSName.isSubdomain(hostName.lowercased()) else { return nil }
      return Diagnostic(
        "invalid node name \"\(hostName)\"", reason: DNSName.rule,
        remedy: host.name.missingColonsRemedy
          ?? "set node-name in the host's k3s_config variable, or rename the host, for example"
          + " to \(DNSName.suggestion(for: hostName))", at: host.location)
    }
    guard let name = declared.scalarText, declared.value != .null else {
      return Diagnostic(
        "\"node-name\" must be a string, but is \(declared.value.typeName)",
        remedy: "set it to the name of the node, or remove the key", at: declared.location)
    }
    guard DNSName.isSubdomain(name.lowercased()) else {
      return Diagnostic(
        "invalid node name \"\(name)\"", reason: DNSName.rule,
        remedy: "use a name such as \(DNSName.suggestion(for: name))", at: declared.location)
    }
    guard !isPlain(hostName, and: "-._:") else { return nil }
    return Diagnostic(
      "invalid host name \"\(hostName)\"",
      reason: "the name of a cluster host may contain only letters, digits and the characters -._:",
      remedy: "rename the host and set ansible_host to its address", at: host.location)
  }
}
