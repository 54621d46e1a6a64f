internal import HelixModel

/// Checks that the cluster's networks do not overlap with each other or the hosts.
struct NetworkChecks {
  /// A network and its source location, which is nil for a k3s default.
  private struct Network {
    var name: String
    var range: CIDR
    var location: SourceLocation?
  }

  private static let defaultCIDRs = [
    "cluster-cidr": "10.42.0.0/16", "service-cidr": "10.43.0.0/16",
  ]

  private let k3s: Fields
  /// The `k3s_config` of one server.
  ///
  /// One server is sufficient, because all servers use the same networks.
  private let serverOverrides: Mapping?
  private let nodes: [Host]
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []

  init(_ k3s: Fields, serverOverrides: Mapping?, nodes: [Host]) {
    self.k3s = k3s
    self.serverOverrides = serverOverrides
    self.nodes = nodes
  }

  mutating func check() {
    let pods = networks("cluster-cidr")
    let services = networks("service-cidr")
    if problems.isEmpty { checkFamilies(pods, services) }
    checkOverlap(pods, services)
    checkDNS(services)
    for network in pods + services {
      checkHosts(network)
      checkEndpoint(network)
    }
  }

  /// Returns the entry that takes effect on servers.
  private func entry(_ key: String) -> Mapping.Entry? {
    serverOverrides?.entry(key) ?? k3s.mappingOrEmpty("server-config").entry(key)
      ?? k3s.mappingOrEmpty("config").entry(key)
  }

  /// Splits a list or a comma-separated string, as used for dual-stack settings.
  private func commaSeparatedValues(_ node: YAMLNode) -> [Located<String>] {
    (node.list ?? [node]).flatMap { element in
      (element.scalarText ?? "").split(separator: ",").map {
        Located($0.trimmingWhitespace, at: element.location)
      }
    }
  }

  private mutating func networks(_ name: String) -> [Network] {
    guard let entry = entry(name) else {
      return Self.defaultCIDRs[name].flatMap { CIDR($0) }.map { [Network(name: name, range: $0)] }
        ?? []
    }
    return commaSeparatedValues(entry.value).compactMap { text in
      guard let range = CIDR(text.value) else {
        problems.append(
          Diagnostic(
            "invalid network \"\(text.value)\"", reason: "\(name) must be in CIDR notation",
            remedy: "use a network such as \(Self.defaultCIDRs[name] ?? "10.42.0.0/16")",
            at: text.location))
        return nil
      }
      return Network(name: name, range: range, location: text.location)
    }
  }

  /// Checks that the pod and Service networks have the same IP families.
  ///
  /// k3s checks this only after creating the datastore, when it is too late to change either network
  /// (pkg/agent/run.go).
  private mutating func checkFamilies(_ pods: [Network], _ services: [Network]) {
    guard let pod = pods.first, let service = services.first,
      ipFamilyNames(pods) != ipFamilyNames(services), let place = service.location ?? pod.location
    else { return }
    let reason = "k3s exits unless both have the same IP families in the same order"
    if pod.location != nil, service.location != nil {
      problems.append(
        Diagnostic(
          "\(pod.name) is \(ipFamilyNames(pods)), but \(service.name) is \(ipFamilyNames(services))",
          reason: reason, remedy: "give both the same IP families in the same order", at: place))
    } else if pods.count > 1 || services.count > 1 {
      // The unset network defaults to the node's single IP family. This mismatch is only a warning, because
      // config.yaml.d may set the network.
      let (dual, unset) = pod.location == nil ? (service, pod) : (pod, service)
      warnings.append(
        Diagnostic(
          "\(dual.name) is dual-stack, but \(unset.name) is not set", reason: reason,
          remedy: "set \(unset.name) to one network of each IP family", at: place,
          severity: .warning))
    }
  }

  private func ipFamilyNames(_ networks: [Network]) -> String {
    networks.map { $0.range.base.bytes.count == 4 ? "IPv4" : "IPv6" }.uniqued()
      .joined(separator: " and ")
  }

  private mutating func checkOverlap(_ pods: [Network], _ services: [Network]) {
    for pod in pods {
      for service in services where pod.range.overlaps(service.range) {
        // Report the error at a network that the user set, not at a default.
        guard let place = service.location ?? pod.location else { continue }
        report(
          asWarning: mayBeUnused(pod),
          Diagnostic(
            "\(describe(service)) overlaps with \(describe(pod))",
            reason: "a pod and a Service could get the same IP address",
            remedy: "choose networks that do not overlap", at: place))
      }
    }
  }

  private mutating func checkDNS(_ services: [Network]) {
    guard let entry = entry("cluster-dns") else { return }
    for text in commaSeparatedValues(entry.value) {
      guard let address = IPAddress(text.value) else {
        problems.append(
          Diagnostic(
            "invalid IP address \"\(text.value)\"", remedy: "use an address such as 10.43.0.10",
            at: text.location))
        continue
      }
      guard !services.isEmpty, !services.contains(where: { $0.range.contains(address) }) else {
        continue
      }
      // Report a warning instead of an error if another resolver, such as NodeLocal DNSCache, may be in use. Kubelets
      // accept any resolver, but the packaged CoreDNS needs a Service IP.
      report(
        asWarning: settingContains("coredns", in: "disable") || text.value.hasPrefix("169.254."),
        Diagnostic(
          "cluster-dns \(text.value) is outside \(services.map(describe).joined(separator: " and "))",
          reason: "the cluster DNS address is a Service IP, so it must be in service-cidr",
          remedy: "use an address in service-cidr, usually the tenth", at: text.location))
    }
  }

  private mutating func checkHosts(_ network: Network) {
    let inside = nodes.filter { host in
      IPAddress(host.connection.address).map(network.range.contains) ?? false
    }
    guard let first = inside.first else { return }
    let others = inside.count == 1 ? "" : " (and \(inside.count - 1) more)"
    report(
      asWarning: mayBeUnused(network),
      Diagnostic(
        "\(first.name)'s address \(first.connection.address)\(others) is inside \(describe(network))",
        reason: "the host would be unreachable from the other nodes",
        remedy: "set \(network.name) in k3s.server-config to a network that contains no hosts",
        at: first.variables["ansible_host"]?.location ?? first.location))
  }

  private mutating func checkEndpoint(_ network: Network) {
    guard let endpoint = k3s.endpoint, let address = IPAddress(endpoint.value),
      network.range.contains(address)
    else { return }
    report(
      asWarning: mayBeUnused(network),
      Diagnostic(
        "the endpoint \(endpoint.value) is inside \(describe(network))",
        reason: "nodes would route the address to the cluster's internal network and fail to join",
        remedy: "use an address in the hosts' network", at: endpoint.location))
  }

  private func settingContains(_ word: String, in key: String) -> Bool {
    entry(key).map { commaSeparatedValues($0.value).contains { $0.value == word } } ?? false
  }

  /// Returns whether the network may be unused, because a CNI such as Cilium or Calico has its own address pool.
  private func mayBeUnused(_ network: Network) -> Bool {
    network.name == "cluster-cidr" && settingContains("none", in: "flannel-backend")
  }

  /// Reports a conflict as an error, or as a warning if the cluster may work despite it.
  private mutating func report(asWarning: Bool, _ conflict: Diagnostic) {
    guard asWarning else { return problems.append(conflict) }
    var warning = conflict
    warning.severity = .warning
    warnings.append(warning)
  }

  private func describe(_ network: Network) -> String {
    let origin = network.location == nil ? "the default " : ""
    return "\(origin)\(network.name) \(network.range)"
  }
}
