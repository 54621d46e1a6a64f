internal import HelixModel
import HelixSpec

/// Validation rules for cluster.yaml that the schema cannot express.
struct ClusterChecks {
  /// The oldest k3s version for which helix-infra knows the flags, limits and upgrade rules.
  ///
  /// The health check of a server needs the node condition `EtcdIsVoter` (k3s commit c5cd7b3d6).
  private static let oldestSupportedVersion = (minor: 28, patch: 4)

  private let top: Fields
  private let k3s: Fields
  private let inventory: Inventory
  private let hosts: [HostName: Host]
  private let hostConfigs: [HostName: Mapping]
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []

  init?(_ document: YAMLNode, in inventory: Inventory, hostConfigs: [HostName: Mapping]) {
    guard let top = Fields(document), let k3s = top.fields("k3s") else { return nil }
    self.top = top
    self.k3s = k3s
    self.inventory = inventory
    self.hostConfigs = hostConfigs
    hosts = Dictionary(inventory.hosts.map { ($0.name, $0) }) { first, _ in first }
  }

  /// Runs the checks, including the host checks if `checkingHosts` is true.
  mutating func check(checkingHosts: Bool) {
    checkName()
    checkVersion()
    checkArtifacts()
    checkIdentity()
    let servers = checkingHosts ? selectHosts("servers") : nil
    let agents = checkingHosts ? selectHosts("agents") : nil
    if let servers { checkServers(servers, agents: agents ?? []) }
    if checkingHosts { problems += RolloutDocument.problems(top, in: inventory) }
    let nodes = (servers ?? []) + (agents ?? [])
    problems += NodeNameChecks.problems(of: nodes.uniqued().compactMap { hosts[$0] }, hostConfigs)
    checkEndpoint(servers: servers ?? [], agents: agents ?? [])
    var configs = ConfigChecks(
      k3s, hostConfigs: nodes.compactMap { hostConfigs[$0] }, hasAgents: agents?.isEmpty == false)
    configs.check()
    for name in nodes {
      guard let config = hostConfigs[name] else { continue }
      configs.check(hostConfig: config, isServer: servers?.contains(name) == true)
    }
    var networks = NetworkChecks(
      k3s, serverOverrides: servers?.first.flatMap { hostConfigs[$0] },
      nodes: nodes.compactMap { hosts[$0] })
    networks.check()
    problems += configs.problems + networks.problems
    warnings += configs.warnings + networks.warnings
    if let registries = k3s.fields("registries") {
      let settings =
        ["config", "server-config", "agent-config"].map(k3s.mappingOrEmpty)
        + nodes.compactMap { hostConfigs[$0] }
      warnings += RegistriesChecks(registries.mapping, settings: settings).warnings
    }
    if var upgrades = UpgradeChecks(top, serverCount: servers?.count) {
      upgrades.check()
      problems += upgrades.problems
      warnings += upgrades.warnings
    }
  }

  // MARK: - Cluster, version, artifacts

  private mutating func checkIdentity() {
    guard let identity = top.fields("secrets")?.text("identity"),
      PrivateKeys.hidden(in: identity.value) != identity.value
    else { return }
    problems.append(
      Diagnostic(
        "secrets.identity contains a private key instead of a path",
        remedy:
          "move the key to a file such as .age.key, and name that file here; if cluster.yaml was committed, replace the key",
        at: identity.location))
  }

  private mutating func checkName() {
    guard let name = top.text("cluster"), !DNSName.isLabel(name.value) else { return }
    problems.append(
      Diagnostic(
        "invalid cluster name \"\(name.value)\"", reason: DNSName.rule,
        remedy: "use a name such as \(DNSName.suggestion(for: name.value))", at: name.location))
  }

  private mutating func checkVersion() {
    guard let tag = k3s.text("version") else { return }
    guard let version = K3sVersion(tag.value) else {
      problems.append(
        Diagnostic(
          "invalid k3s version \"\(tag.value)\"", reason: "nodes install one exact version",
          remedy: "use the full tag, for example \(Self.exampleVersion(for: tag.value))",
          at: tag.location))
      return
    }
    let oldest = Self.oldestSupportedVersion
    let isTooOld = (version.minor, version.patch) < (oldest.minor, oldest.patch)
    guard version.major != 1 || isTooOld || version.minor > K3sFlags.lastMinor else { return }
    warnings.append(
      Diagnostic(
        "k3s \(tag.value) is outside the range that this version of helix-infra supports",
        reason:
          "the supported versions are v1.\(oldest.minor).\(oldest.patch) to v1.\(K3sFlags.lastMinor)",
        remedy: "try it on a test cluster first", at: tag.location, severity: .warning))
  }

  /// Returns an example tag for an incomplete version, such as `1.29`, `v1.29.4` or the image tag `v1.29.4-k3s1`.
  private static func exampleVersion(for text: String) -> String {
    let text = text.replacing("-k3s", with: "+k3s")
    let numbers = text.drop { $0 == "v" }.split(separator: "+").first ?? ""
    let parts = numbers.split(separator: ".").compactMap { Int($0) }
    if let tag = [text, "v\(text)"].first(where: { K3sVersion($0) != nil }) { return tag }
    return parts.count == 3 ? "v\(numbers)+k3s1" : "v1.36.6+k3s1"
  }

  private mutating func checkArtifacts() {
    guard let artifacts = k3s.fields("artifacts") else { return }
    let mirror = artifacts.text("mirror")
    let folder = artifacts.text("folder")
    if let mirror, folder != nil {
      problems.append(
        Diagnostic(
          "k3s.artifacts cannot set both \"mirror\" and \"folder\"",
          reason: "k3s releases are read from a single source",
          remedy: "remove one of them", at: mirror.location))
    } else if artifacts.mapping.entries.isEmpty {
      problems.append(
        Diagnostic(
          "k3s.artifacts is empty",
          remedy: "set \"mirror\" or \"folder\", or remove k3s.artifacts to download from GitHub",
          at: artifacts.location))
    }
    guard let mirror, !mirror.value.hasPrefix("http://"), !mirror.value.hasPrefix("https://") else {
      return
    }
    problems.append(
      Diagnostic(
        "invalid mirror URL" + (mirror.value.contains("@") ? "" : " \"\(mirror.value)\""),
        reason: "a mirror must be an HTTP or HTTPS URL",
        remedy: "start the URL with https://, or use \"folder\" for a local directory",
        at: mirror.location))
  }

  // MARK: - Hosts

  /// Returns the hosts selected by the patterns under `key`, or nil if a pattern is invalid.
  private mutating func selectHosts(_ key: String) -> [HostName]? {
    do throws(Diagnostic) {
      guard let pattern = try HostPattern(joining: k3s.texts(key)) else { return [] }
      return try pattern.select(from: inventory)
    } catch {
      problems.append(error)
      return nil
    }
  }

  private mutating func checkServers(_ servers: [HostName], agents: [HostName]) {
    guard let place = k3s.texts("servers").first?.location else { return }
    if servers.isEmpty {
      problems.append(
        Diagnostic(
          "the cluster has no servers", reason: "the pattern in k3s.servers matches no hosts",
          remedy: "add hosts to the group, or correct the pattern", at: place))
    } else if servers.count.isMultiple(of: 2) {
      warnings.append(
        Diagnostic(
          "\(servers.count) servers tolerate no more failures than \(servers.count - 1)",
          reason: "etcd quorum requires more than half of the members",
          remedy: "use an odd number of servers: \(servers.count - 1) or \(servers.count + 1)",
          at: place,
          severity: .warning))
    }
    let both = Set(servers).intersection(agents).sorted()
    guard !both.isEmpty, let agentPlace = k3s.texts("agents").first?.location else { return }
    problems.append(
      Diagnostic(
        "\(both.map(\.rawValue).joined(separator: ", ")) cannot be in both k3s.servers and k3s.agents",
        reason: "a host has only one role, and a server already includes an agent",
        remedy: "set k3s.agents to \"\(k3s.texts("agents").map(\.value).joined(separator: ",")),!"
          + "\(both.map(\.rawValue).joined(separator: ",!"))\", or correct the groups",
        at: agentPlace))
  }

  // MARK: - Endpoint

  private mutating func checkEndpoint(servers: [HostName], agents: [HostName]) {
    guard let endpoint = k3s.endpoint else {
      if servers.count > 1, let place = k3s.texts("servers").first?.location {
        warnings.append(
          Diagnostic(
            "the cluster has \(servers.count) servers, but k3s.endpoint is not set",
            reason: "kubeconfigs and joining nodes would depend on a single server",
            remedy: "set k3s.endpoint to a virtual IP, a DNS name or a load balancer", at: place,
            severity: .warning))
      }
      return
    }
    guard checkEndpointSyntax(endpoint) else { return }
    checkEndpointHost(of: endpoint, servers: servers, agents: agents)
    if k3s.fields("endpoint") != nil { checkBindAddress(of: servers, virtualIP: endpoint.value) }
  }

  /// Warns about the first server that listens on one address only (k3s pkg/util/net.go, `ListenWithLoopback`).
  private mutating func checkBindAddress(of servers: [HostName], virtualIP: String) {
    let key = "bind-address"
    let common = k3s.mappingOrEmpty("server-config")[key] ?? k3s.mappingOrEmpty("config")[key]
    for server in servers {
      guard let setting = hostConfigs[server]?[key] ?? common, let address = setting.scalarText,
        !["", "0.0.0.0", "::"].contains(address)
      else { continue }
      return warnings.append(
        Diagnostic(
          "with \(key), \(server) does not serve the API on virtual IP \(virtualIP)",
          reason: "k3s listens only on that address, so the endpoint is down while"
            + " the server holds the virtual IP",
          remedy: "remove \(key), or set k3s.endpoint to a load balancer or a DNS name",
          at: setting.location, severity: .warning))
    }
  }

  /// Returns whether the endpoint is an IP address or a DNS name, and records an error otherwise.
  private mutating func checkEndpointSyntax(_ endpoint: Located<String>) -> Bool {
    let text = endpoint.value
    guard IPAddress(text) == nil, !DNSName.isSubdomain(text) || text.looksLikeAddress else {
      return true
    }
    let bare = text.withoutSchemeAndPort
    let isBareValid = bare != text && (IPAddress(bare) != nil || DNSName.isSubdomain(bare))
    problems.append(
      Diagnostic(
        "invalid endpoint \"\(text)\"",
        reason: isBareValid
          ? "the endpoint must not include a scheme, port or path; nodes always use HTTPS on port 6443"
          : "the endpoint must be an IP address or a DNS name",
        remedy: isBareValid
          ? "use \(bare)" : "use an address such as 192.168.1.10 or k3s.example.org",
        at: endpoint.location))
    return false
  }

  private mutating func checkEndpointHost(
    of endpoint: Located<String>, servers: [HostName], agents: [HostName]
  ) {
    let address: IPAddress? = IPAddress(endpoint.value)
    func hostMatchingEndpoint(_ names: [HostName]) -> HostName? {
      names.first {
        [$0.rawValue, hosts[$0]?.connection.address ?? ""].contains { name in
          name == endpoint.value || address != nil && IPAddress(name) == address
        }
      }
    }
    if let agent = hostMatchingEndpoint(agents) {
      problems.append(
        Diagnostic(
          "the endpoint is the address of the agent \(agent)",
          reason: "agents do not run the Kubernetes API server",
          remedy: k3s.declaresVirtualIP
            ? "choose an unused address"
            : "set k3s.endpoint to a virtual IP, a load balancer or a server",
          at: endpoint.location))
    } else if k3s.declaresVirtualIP,
      let server = hostMatchingEndpoint(servers)
        ?? servers.first(where: { nodeIPs(of: $0).contains { $0 == address } })
    {
      warnings.append(
        Diagnostic(
          "the virtual IP is the address of the server \(server)",
          reason:
            "keepalived would remove the address from that server when it moves the virtual IP",
          remedy: "choose an unused address, or write \"endpoint: \(endpoint.value)\"",
          at: endpoint.location, severity: .warning))
    } else if servers.count > 1, let server = hostMatchingEndpoint(servers) {
      warnings.append(
        Diagnostic(
          "the endpoint is the address of the server \(server)",
          reason: "if that server is down, kubeconfigs stop working and nodes cannot join",
          remedy: "set k3s.endpoint to a virtual IP, a DNS name or a load balancer",
          at: endpoint.location,
          severity: .warning))
    }
  }

  /// Returns the addresses in the `node-ip` of a host's `k3s_config`, which is a list or comma-separated text.
  private func nodeIPs(of host: HostName) -> [IPAddress] {
    guard let setting: YAMLNode = hostConfigs[host]?["node-ip"] else { return [] }
    let texts: [String] = (setting.list ?? [setting]).compactMap(\.scalarText)
    return texts.flatMap { $0.split(separator: ",") }.compactMap {
      IPAddress(String($0).trimmingWhitespace)
    }
  }
}

extension String {
  /// Whether the string has only digits and dots, like a possibly malformed IPv4 address.
  var looksLikeAddress: Bool {
    allSatisfy { $0 == "." || ("0"..."9").contains($0) }
  }

  /// The host part of a URL, such as `name` in `https://name:6443/`.
  var withoutSchemeAndPort: String {
    var rest = self[...]
    for scheme in ["https://", "http://"] where rest.hasPrefix(scheme) {
      rest = rest.dropFirst(scheme.count)
    }
    if let slash = rest.firstIndex(of: "/") { rest = rest[..<slash] }
    if rest.first == "[", let close = rest.firstIndex(of: "]") {
      return String(rest[rest.index(after: rest.startIndex)..<close])
    }
    if let colon = rest.lastIndex(of: ":"), rest.firstIndex(of: ":") == colon {
      rest = rest[..<colon]
    }
    return String(rest)
  }
}
