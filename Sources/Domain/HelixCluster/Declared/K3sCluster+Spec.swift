package import HelixModel
import HelixPlan
package import HelixSpec

extension K3sCluster {
  /// - Throws: A diagnostic for each invalid setting or host.
  package init(
    _ spec: ClusterSpec, inventory: Inventory, managed: Set<HostName>, given: Set<String> = []
  ) throws(Diagnostics) {
    var problems: [Diagnostic] = []
    let common = K3sSettings().overlaid(by: Self.settings(spec.k3s.config, &problems))
    var server = common.overlaid(by: Self.settings(spec.k3s.serverConfig, &problems))
    let agent = common.overlaid(by: Self.settings(spec.k3s.agentConfig, &problems))
    var hostSettings = Self.hostSettings(spec.k3s, &problems)
    let keysFromHosts = Self.promoteSharedSettings(
      &hostSettings, into: &server, spec.k3s, &problems)
    let registries = spec.k3s.registries.map { RegistriesFile($0, &problems) }
    let environment = inventory.k3sEnvironment.map { EnvironmentFile($0, &problems) }
    for host in spec.k3s.servers + spec.k3s.agents where !isNodeName(spec.k3s.nodeName(of: host)) {
      problems.append(Self.invalidNodeName(host, inventory))
    }
    if spec.k3s.servers.isEmpty {
      problems.append(
        Diagnostic(
          "the cluster has no servers", reason: "k3s.servers matches no host in the inventory",
          at: spec.location))
    }
    let secret = Set(inventory.hosts.filter { $0.connection.secrets[.address] != nil }.map(\.name))
    let serverWithSecretAddress = spec.k3s.servers.first(where: secret.contains)
    if spec.k3s.endpoint == nil, let serverWithSecretAddress {
      problems.append(
        Diagnostic(
          "the address of \(serverWithSecretAddress) is a secret, but nodes need it to join the cluster",
          remedy: "set k3s.endpoint to a DNS name or an address that is not secret",
          at: spec.location)
      )
    }
    guard problems.isEmpty else { throw Diagnostics(problems) }
    name = spec.name.value
    version = spec.k3s.version
    token = spec.k3s.token.value
    endpoint = spec.k3s.endpoint.map { Self.host(of: $0.value) }
    usesVirtualIP = spec.k3s.usesVirtualIP
    apiPort = server["https-listen-port"]?.texts.first.flatMap { Int($0) } ?? 6443
    let connections = Dictionary(inventory.hosts.map { ($0.name, $0.connection) }) { first, _ in
      first
    }
    func members(_ hosts: [HostName], _ common: K3sSettings) -> [Member] {
      hosts.map { host in
        Member(
          host, connections[host], nodeName: spec.k3s.nodeName(of: host),
          settings: hostSettings[host].map(common.overlaid) ?? common)
      }
    }
    servers = members(spec.k3s.servers, server)
    agents = members(spec.k3s.agents, agent)
    agentIndices = Dictionary(zip(spec.k3s.agents, 0...)) { first, _ in first }
    hostsWithSecretAddress = secret
    self.managedHosts = managed
    serverSettings = server
    agentSettings = agent
    self.hostSettings = hostSettings
    providerIDs = inventory.hosts.reduce(into: [:]) {
      $0[$1.name] = $1.variables["helix_provider_id"]?.text
    }
    self.keysFromHostConfig = keysFromHosts
    let allHosts =
      spec.k3s.servers + spec.k3s.agents + inventory.lostNodes.servers + inventory.lostNodes.agents
    nodeNames = Dictionary(
      allHosts.map { ($0, spec.k3s.nodeName(of: $0)) }, uniquingKeysWith: { first, _ in first })
    lostNodes = inventory.lostNodes
    upgrade = spec.upgrade
    rollout = spec.rollout
    kubeconfig = spec.kubeconfig
    rolesInRun = given
    images = spec.k3s.images
    self.registries = registries
    self.environment = environment
    declaredFiles = spec.k3s.files
    facts = Self.clusterFacts(of: self)
  }

  private static func clusterFacts(of cluster: K3sCluster) -> Facts {
    let probes = EndpointProbe.fact(cluster.probeTargets)
    let clusterState = cluster.servers.flatMap { server in
      [
        FactQuery(K3sHostState.fact, on: server.host), FactQuery(NodeList.fact, on: server.host),
        FactQuery(probes, on: server.host), FactQuery(InstalledBinary.fact, on: server.host),
      ]
    }
    let directories = cluster.servers.compactMap { server in
      DeclaredDirectory.fact(cluster.dataDirectory(of: server.host, .server))
        .map { FactQuery($0, on: server.host) }
    }
    return Facts(
      endpointProbes: probes,
      ports: [
        .server: PortInUse.fact([cluster.apiPort, 2379, 2380, 10250]),
        .agent: PortInUse.fact([10250]),
      ],
      clusterState: clusterState + directories, dataDirectoryQueries: directories,
      settings: SettingsFacts(SettingsRedaction(cluster)))
  }

  /// Returns the registration address without its port, if it has one.
  private static func host(of endpoint: String) -> String {
    let parts = endpoint.split(separator: ":", omittingEmptySubsequences: false)
    return parts.count == 2 ? String(parts[0]) : endpoint
  }

  private static func invalidNodeName(_ host: HostName, _ inventory: Inventory) -> Diagnostic {
    Diagnostic(
      "invalid node name \"\(host)\"",
      reason: "Kubernetes allows only letters, digits, \"-\" and \".\" in node names",
      remedy: "set a valid node-name in the host's k3s_config variable",
      at: inventory.host(host).map { .source($0.location) })
  }
}

/// Returns whether Kubernetes accepts a string as a node name.
package func isNodeName(_ name: String) -> Bool {
  let separators = ["-", "."]
  return (1...253).contains(name.utf8.count) && name == name.lowercased()
    && isPlain(name, and: "-.")
    && !separators.contains { name.hasPrefix($0) || name.hasSuffix($0) }
}

// MARK: - Settings from the inventory

extension K3sCluster {
  /// Returns the settings in the `k3s_config` variable of each host, except for the node's name.
  private static func hostSettings(
    _ spec: K3sSpec, _ problems: inout [Diagnostic]
  ) -> [HostName: K3sSettings] {
    var settings: [HostName: K3sSettings] = [:]
    for host in spec.servers + spec.agents {
      guard let hostConfig = spec.hostConfig[host] else { continue }
      var found: [Diagnostic] = []
      settings[host] = Self.settings(
        Mapping(hostConfig.entries.filter { $0.key != "node-name" }), &found)
      // An error in a group variable is reported once, not once per host.
      problems += found.filter { !problems.contains($0) }
    }
    return settings
  }

  /// Copies cluster-wide settings from `k3s_config` to `server` if all servers agree, and returns the copied keys.
  ///
  /// Servers may use different S3 buckets; the other cluster-wide settings must not differ.
  private static func promoteSharedSettings(
    _ hostSettings: inout [HostName: K3sSettings], into server: inout K3sSettings,
    _ spec: K3sSpec, _ problems: inout [Diagnostic]
  ) -> [String] {
    let effective = spec.servers.map { server.overlaid(by: hostSettings[$0] ?? K3sSettings()) }
    var shared: [String] = []
    for key in K3sFlags.names(where: { $0.sharing != nil }) {
      let entries = spec.servers.compactMap { host in
        spec.hostConfig[host].flatMap { $0.entry(key) ?? $0.entry("\(key)+") }
      }
      guard let entry = entries.first else { continue }
      let values = effective.map { normalizedValue($0[key], of: key) }
      if values.contains(where: { $0 != values[0] }) {
        let agreed = effective.map { SharedSetting.comparableValue($0[key], of: key) }
        guard K3sFlags[key]?.sharing == .required,
          let other = agreed.firstIndex(where: { $0 != agreed[0] })
        else { continue }
        let differing = [0, other].map { "\(values[$0] ?? "not set") on \(spec.servers[$0])" }
        problems.append(sharedSettingMismatch(entry, differing))
        continue
      }
      shared.append(key)
      server[key] = effective[0][key]
      // Replace each host's `key+` with the full value, so that its items are not appended twice.
      for (host, settings) in zip(spec.servers, effective) {
        hostSettings[host, default: K3sSettings()][key] = settings[key]
        hostSettings[host]?["\(key)+"] = nil
      }
    }
    return shared
  }

  private static func normalizedValue(_ value: K3sConfigValue?, of key: String) -> String? {
    key == "disable" ? value?.items.uniqued().sorted().joined(separator: ",") : value?.joinedText
  }

  private static func sharedSettingMismatch(_ entry: Mapping.Entry, _ values: [String])
    -> Diagnostic
  {
    Diagnostic(
      "\"\(entry.key)\" must be the same on all servers",
      reason: "it is \(values.joined(separator: " and ")), and a server with a different value"
        + " cannot join the cluster",
      remedy: "move it to k3s.server-config in cluster.yaml", at: entry.keyLocation)
  }

  private static func settings(
    _ mapping: Mapping, _ problems: inout [Diagnostic]
  ) -> K3sSettings {
    var settings = K3sSettings()
    for entry in mapping.entries {
      if let value = parseValue(entry, &problems) {
        settings[entry.key] =
          K3sSettings.addressLists.contains(entry.key.replacing("+", with: ""))
          ? value.withoutSpaces : value
      }
    }
    return settings
  }

  private static func parseValue(
    _ entry: Mapping.Entry, _ problems: inout [Diagnostic]
  ) -> K3sConfigValue? {
    if let secret = entry.value.namedSecret {
      return K3sConfigValue(words: [.secret(secret)], isList: false)
    }
    if K3sFlags[entry.key]?.secrecy == .always {
      problems.append(Diagnostic.plainTextSecret(entry))
      return nil
    }
    if let list = entry.value.list {
      let words = list.compactMap { item -> K3sConfigValue.Word? in
        if let secret = item.namedSecret { return .secret(secret) }
        return scalarString(item, of: entry.key, &problems).map { .text($0) }
      }
      return K3sConfigValue(words: words, isList: true)
    }
    return scalarString(entry.value, of: entry.key, &problems).map(K3sConfigValue.text)
  }

  private static func scalarString(
    _ node: YAMLNode, of key: String, _ problems: inout [Diagnostic]
  ) -> String? {
    switch node.value {
    // Normalize `yes` to `true` for Boolean flags, as k3s requires. Elsewhere, `yes` may name a region or directory.
    case .bool(let flag):
      let written = K3sFlags.type(of: key) == .flag ? nil : node.sourceText
      return written ?? (flag ? "true" : "false")
    // Keep the original spelling, because k3s parses file modes as octal and a name like 1.10 must not become 1.1.
    case .text(let text): return node.sourceText ?? text
    case .integer(let number): return node.sourceText ?? String(number)
    case .number(let number): return node.sourceText ?? number.description
    case .null, .sensitive, .list, .mapping:
      problems.append(
        Diagnostic(
          "\"\(key)\" must be a scalar or a list of scalars, but contains \(node.value.typeName)",
          reason: "the k3s config file supports no other types", at: node.location))
      return nil
    }
  }
}

extension K3sCluster {
  /// The networks of `cluster-cidr`, or k3s's default for the servers' IP family (k3s pkg/util/net.go).
  package var podNetworks: [CIDR] {
    let declared = (serverSettings["cluster-cidr"]?.items ?? []).compactMap { CIDR($0) }
    guard declared.isEmpty else { return declared }
    let address = servers.first.map {
      settings(of: $0.host, .server)["node-ip"]?.items.first ?? $0.address
    }
    return [CIDR(address?.contains(":") == true ? "fd00:42::/56" : "10.42.0.0/16")].compactMap(
      \.self)
  }
}

extension K3sSettings {
  /// The settings that k3s splits at commas without trimming the items (k3s pkg/util/strings.go, `SplitStringSlice`).
  static let addressLists: [String] = [
    "cluster-cidr", "cluster-dns", "node-external-dns", "node-external-ip", "node-internal-dns",
    "node-ip",
    "service-cidr", "tls-san",
  ]
}

extension K3sConfigValue {
  fileprivate var withoutSpaces: K3sConfigValue {
    let trimmed: [Word] = words.map { word in
      guard case .text(let text) = word else { return word }
      return .text(text.split(separator: ",").map(\.trimmingWhitespace).joined(separator: ","))
    }
    return K3sConfigValue(words: trimmed, isList: isList)
  }
}
