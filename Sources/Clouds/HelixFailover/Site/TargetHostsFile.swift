import FoundationEssentials
import HelixAWS
import HelixApp
import HelixClusterRecord
import HelixModel
import HelixSpec
import HelixSystem

/// The generated hosts file of a failover target.
///
/// It is stored in the inventory directory, and can be passed to any command with `-i`.
struct TargetHostsFile {
  let path: String
  /// The inventory of the primary site.
  ///
  /// The target's machines are added to the same host groups.
  private let inventory: Inventory
  private let target: SiteName

  init(_ target: SiteName, beside inventory: Inventory) {
    path = "\(inventory.directory)/hosts-\(target).yaml"
    self.inventory = inventory
    self.target = target
  }

  /// - Throws: a `Diagnostic` when the file cannot be written, or cluster.yaml does not select the machines as nodes.
  func write(_ machines: [TargetMachine], for purpose: TargetPurpose) throws {
    guard inventory.cluster != nil, !machines.isEmpty else { return }
    try Self.write(text(machines, for: purpose), to: path)
    let keys: [String] = try machines.map { "\($0.publicName) \(try $0.requiredHostKey())\n" }
    try Self.write(keys.joined(), to: knownHostsPath)
    let read = try Project.inventory(path, vault: .configured { $0.skipsDecryption = true })
    try requireNodes(machines, in: read)
  }

  /// The files have no secrets, so a failover continues even if Git tracks them.
  private static func write(_ text: String, to path: String) throws(Diagnostic) {
    _ = try? GitExclusion(path).add()
    do {
      try LocalFile.replace(path, with: text.utf8)
    } catch {
      throw error.diagnostic("cannot write \(path)")
    }
  }

  /// Throws unless the target's inventory has each machine as a node of its role.
  func requireNodes(_ machines: [TargetMachine], in read: Inventory) throws {
    guard let cluster = inventory.cluster else { return }
    let servers = machines.count { $0.role == .server }
    guard read.cluster?.k3s.servers.count == servers,
      read.cluster?.k3s.agents.count == machines.count - servers
    else {
      let declared: SourceLocation? = inventory.siteTargets.first { $0.site == target }?.name
        .location
      throw Diagnostic(
        "k3s.servers and k3s.agents in cluster.yaml do not select the instances of \(target)",
        reason:
          "the instances only join the groups that all servers, or all agents, share in hosts.yaml",
        remedy: cluster.k3s.agents.isEmpty && machines.count > servers
          ? "set agents: 0 for the target in aws.yaml, because the primary site has no agents"
          : "set k3s.servers and k3s.agents in cluster.yaml to group names",
        at: .source(declared ?? cluster.location))
    }
  }

  func remove() {
    for file in [path, knownHostsPath] { try? FileManager.default.removeItem(atPath: file) }
  }

  /// The host keys for delegated plays, because Ansible does not read `host_key`.
  private var knownHostsPath: String { "\(inventory.directory)/.hosts-\(target).known_hosts" }

  private var sshArguments: String {
    let escaped = knownHostsPath.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
    return "-o " + shellQuoted("GlobalKnownHostsFile=\"\(escaped)\"")
  }

  /// - Throws: a `Diagnostic` when the host key of a machine is not known.
  func text(_ machines: [TargetMachine], for purpose: TargetPurpose) throws -> String {
    guard let cluster = inventory.cluster else { throw Diagnostics([]) }
    let named = machines.map { (name: $0.node ?? $0.id, machine: $0) }
    let autoscales = inventory.siteTargets.contains {
      $0.site == target && $0.autoscale != nil
    }
    let hosts = try named.map { name, machine in
      // Set the provider ID, because cluster-autoscaler before 1.32 fails unless every node's ID names an EC2 instance.
      let providerID =
        autoscales
        ? "      helix_provider_id: \(yamlText("aws:///\(machine.zone)/\(machine.id)"))\n" : ""
      // Override the primary site's connection settings, which do not apply to these machines.
      return """
            \(yamlText(name)):
              ansible_host: \(yamlText(machine.publicName))
              ansible_port: 22
              ansible_user: admin
              ansible_become: true
              ansible_ssh_common_args: \(yamlText(sshArguments))
              host_key: \(yamlText(try machine.requiredHostKey()))

        """ + providerID
    }
    let groups = [(TargetMachine.Role.server, cluster.k3s.servers), (.agent, cluster.k3s.agents)]
      .flatMap { role, hosts in commonGroups(hosts).map { (group: $0, role: role) } }
    var members: [String: [String]] = [:]
    for (group, role) in groups {
      members[group, default: []] += named.filter { $0.machine.role == role }.map { $0.name }
    }
    let isLegacy = machines.contains { $0.role == .server && $0.hasLegacySettings }
    let flatGroups: [HelixSpec.Group] = members.keys.map { HelixSpec.Group(name: $0) }
    let children = groupLines(isLegacy ? flatGroups : inventory.groups, members: members)
    let endpoint = machines.first { $0.role == .server }?.publicName ?? ""
    return """
      # The machines of the failover target \(target), written by helix-infra failover. To work with the
      # cluster there, name this file: helix-infra status -i \(path)
      all:
        vars:
          # Laid over cluster.yaml.
          helix_place: \(yamlText(purpose == .drill ? "home" : target.rawValue))
          helix_cluster: { \(overrides(purpose, endpoint: endpoint, cluster)) }
      \(isLegacy ? "" : variableLines)  hosts:
      \(hosts.joined())  children:
      \(children)
      """
  }

  private var variables: InheritedVariables { InheritedVariables(hostsFiles: inventory.hostsFiles) }

  private var variableLines: String {
    let inherited: [String] = inventory.groups.filter { $0.name == "all" }.flatMap(
      variables.entries(of:))
    let entries: [String] = ["helix_target: \(yamlText(target.rawValue))"] + inherited
    return entries.map { "    \($0)\n" }.joined()
  }

  /// Returns one line for each group.
  ///
  /// Empty groups keep host patterns valid, and `children` keeps the precedence of variables.
  private func groupLines(_ groups: [HelixSpec.Group], members: [String: [String]]) -> String {
    func section(_ key: String, _ entries: [String]) -> String {
      "\(key): { \(entries.joined(separator: ", ")) }"
    }
    func names(_ list: [String]) -> [String] { list.map { "\(yamlText($0)): {}" } }
    var lines = ""
    for group in groups.sorted(by: { $0.name < $1.name })
    where !["all", "ungrouped"].contains(group.name) {
      var sections = [section("hosts", names(members[group.name] ?? []))]
      if !group.children.isEmpty { sections.append(section("children", names(group.children))) }
      let entries: [String] = members[group.name] == nil ? [] : variables.entries(of: group)
      if !entries.isEmpty { sections.append(section("vars", entries)) }
      lines += "    \(section(yamlText(group.name), sections))\n"
    }
    return lines
  }

  private func overrides(
    _ purpose: TargetPurpose, endpoint: String, _ cluster: ClusterSpec
  ) -> String {
    let kubeconfig =
      cluster.kubeconfig == nil || purpose == .failover
      ? "" : ", kubeconfig: " + inventory.stateFile("kubeconfig-drill")
    let settings =
      switch purpose {
      case .failover:
        ", server-config: { etcd-s3-folder: \(ClusterRecordPath.snapshotDirectory(of: target)) }"
      case .drill: ", server-config: { etcd-s3-folder: \(ClusterRecordPath.drillDirectory) }"
      }
    return "k3s: { endpoint: \(yamlText(endpoint))\(settings) }\(kubeconfig)"
  }

  /// Returns the groups that contain all of the hosts.
  private func commonGroups(_ hosts: [HostName]) -> [String] {
    let groups = hosts.compactMap { inventory.host($0).map { Set($0.groups) } }
    guard let first = groups.first else { return [] }
    return groups.reduce(first) { $0.intersection($1) }.subtracting(["all", "ungrouped"]).sorted()
  }
}
