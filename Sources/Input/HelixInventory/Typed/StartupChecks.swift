internal import HelixModel
import HelixSpec

/// Reports the problems that `K3sStartup` finds in the declared settings.
///
/// Most are warnings, because running clusters may have such settings. A plan refuses the changes that would fail.
struct StartupChecks {
  /// The merged settings of a node, and the place where each is set.
  private struct NodeConfig {
    private(set) var settings: K3sStartup.Settings = [:]
    private(set) var locations: [String: SourceLocation] = [:]

    init(_ layers: [Mapping]) {
      for entry in layers.flatMap(\.entries) {
        let items: [String?] = (entry.value.list ?? [entry.value]).map {
          ClusterTemplates.containsTemplate($0) ? nil : $0.scalarText
        }
        let earlier = entry.key == entry.flagName ? [] : settings[entry.flagName] ?? []
        settings[entry.flagName] = earlier + items
        locations[entry.flagName] = entry.value.location
      }
    }
  }

  private let k3s: K3sSpec
  private let inventory: Inventory

  init?(_ inventory: Inventory) {
    guard let k3s = inventory.cluster?.k3s, !k3s.servers.isEmpty else { return nil }
    self.k3s = k3s
    self.inventory = inventory
  }

  var diagnostics: [Diagnostic] {
    let server = config(of: k3s.servers[0])
    var warnings: [Diagnostic] = []
    var addresses: [(host: HostName, address: IPAddress, location: SourceLocation?)] = []
    for host in k3s.servers + k3s.agents {
      let config = config(of: host)
      let startup = K3sStartup(
        config.settings, servers: k3s.servers.contains(host) ? nil : server.settings,
        version: k3s.version.value)
      warnings += startup.problems.map { located($0, in: config) }
      addresses += startup.nodeAddresses.map { (host, $0, config.locations["node-ip"]) }
    }
    let shortage = subnetShortage(K3sStartup(server.settings, version: k3s.version.value))
    return (warnings + [shortage.map { located($0, in: server) }].compactMap(\.self)).uniqued()
      + sharedAddressWarnings(addresses)
  }

  private func config(of host: HostName) -> NodeConfig {
    let ofRole = k3s.servers.contains(host) ? k3s.serverConfig : k3s.agentConfig
    return NodeConfig([k3s.config, ofRole, k3s.hostConfig[host] ?? Mapping()])
  }

  private func located(_ problem: SettingProblem, in config: NodeConfig) -> Diagnostic {
    var diagnostic = problem.diagnostic
    if problem.isInvalid { diagnostic.severity = .error }
    let location = config.locations[problem.key] ?? config.locations[K3sStartup.controllerArguments]
    diagnostic.place = .source(location ?? k3s.version.location)
    return diagnostic
  }

  private func subnetShortage(_ server: K3sStartup) -> SettingProblem? {
    let nodes = k3s.servers.count + k3s.agents.count
    let withPools = nodes + (inventory.linode?.pools ?? []).map(\.maximum).reduce(0, +)
    return server.subnetShortage(for: nodes, "\(nodes) nodes")
      ?? server.subnetShortage(for: withPools, "\(withPools) nodes with full pools")
  }

  /// Returns a warning for each `node-ip` that is also the `node-ip` or the inventory address of another node.
  private func sharedAddressWarnings(
    _ declared: [(host: HostName, address: IPAddress, location: SourceLocation?)]
  ) -> [Diagnostic] {
    guard !declared.isEmpty else { return [] }
    var owners = Dictionary(grouping: declared, by: \.address).mapValues { $0.map(\.host) }
    let others = Set(k3s.servers + k3s.agents).subtracting(declared.map(\.host))
    for host in inventory.hosts where others.contains(host.name) {
      if let address = IPAddress(host.connection.address) { owners[address]?.append(host.name) }
    }
    return declared.compactMap { _, address, location in
      guard let hosts = owners.removeValue(forKey: address)?.uniqued(), hosts.count > 1 else {
        return nil
      }
      var warning = K3sStartup.sharedAddressError(of: hosts)
      warning.severity = .warning
      warning.place = location.map { .source($0) }
      return warning
    }
  }
}
