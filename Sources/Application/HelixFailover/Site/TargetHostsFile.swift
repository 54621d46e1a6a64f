import Foundation
import HelixApp
import HelixModel
import HelixSpec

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

  /// The purpose of the machines, which determines the cluster settings to override.
  enum Purpose {
    case failover
    case drill
  }

  /// - Throws: a `Diagnostic` when the file cannot be written, or cluster.yaml does not select the machines as nodes.
  func write(_ machines: [TargetMachine], for purpose: Purpose) throws {
    guard let cluster = inventory.cluster, !machines.isEmpty else { return }
    try OwnerOnlyFile.write(Data(text(machines, for: purpose).utf8), to: path)
    let read = try Project.inventory(path, vault: .configured { $0.skipsDecryption = true })
    let servers = machines.count { $0.role == .server }
    guard read.cluster?.k3s.servers.count == servers,
      read.cluster?.k3s.agents.count == machines.count - servers
    else {
      throw Diagnostic(
        "k3s.servers and k3s.agents in cluster.yaml do not select the instances of \(target)",
        reason:
          "the instances only join the groups that all servers, or all agents, share in hosts.yaml",
        remedy: "set k3s.servers and k3s.agents in cluster.yaml to group names",
        at: .source(cluster.k3s.version.location))
    }
  }

  func remove() { try? FileManager.default.removeItem(atPath: path) }

  /// - Throws: a `Diagnostic` when the host key of a machine is not known.
  func text(_ machines: [TargetMachine], for purpose: Purpose) throws -> String {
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
              ansible_ssh_common_args: ""
              host_key: \(yamlText(try machine.requiredHostKey()))

        """ + providerID
    }
    let groups = [(TargetMachine.Role.server, cluster.k3s.servers), (.agent, cluster.k3s.agents)]
      .flatMap { role, hosts in commonGroups(hosts).map { (group: $0, role: role) } }
    let members = Dictionary(grouping: groups, by: \.group).sorted { $0.key < $1.key }.map {
      group, roles in
      let names = named.filter { member in roles.contains { $0.role == member.machine.role } }
      return
        "    \(yamlText(group)): { hosts: { \(names.map { "\(yamlText($0.name)): {}" }.joined(separator: ", ")) } }\n"
    }
    let endpoint = machines.first { $0.role == .server }?.publicName ?? ""
    return """
      # The machines of the failover target \(target), written by helix-infra failover. To work with the
      # cluster there, name this file: helix-infra status -i \(path)
      all:
        vars:
          # Laid over cluster.yaml.
          helix_place: \(yamlText(purpose == .drill ? "home" : target.rawValue))
          helix_cluster: { \(overrides(purpose, endpoint: endpoint, cluster)) }
        hosts:
      \(hosts.joined())  children:
      \(members.joined())
      """
  }

  private func overrides(
    _ purpose: Purpose, endpoint: String, _ cluster: ClusterSpec
  ) -> String {
    let kubeconfig =
      cluster.kubeconfig == nil || purpose == .failover
      ? "" : ", kubeconfig: " + inventory.stateFile("kubeconfig-drill")
    let settings =
      switch purpose {
      case .failover: ", server-config: { etcd-s3-folder: \(Self.snapshotDirectory(of: target)) }"
      case .drill: ", server-config: { etcd-s3-folder: \(Self.drillDirectory) }"
      }
    return "k3s: { endpoint: \(yamlText(endpoint))\(settings) }\(kubeconfig)"
  }

  /// Returns the snapshot directory of a target.
  ///
  /// Targets use separate directories, because a recovered primary site would save stale snapshots in its directory.
  static func snapshotDirectory(of target: SiteName) -> String { "helix-\(target)" }

  /// The directory for the snapshots of drills, so that they are not mistaken for production snapshots.
  static let drillDirectory = "helix-drill"

  /// Returns the groups that contain all of the hosts.
  private func commonGroups(_ hosts: [HostName]) -> [String] {
    let groups = hosts.compactMap { inventory.host($0).map { Set($0.groups) } }
    guard let first = groups.first else { return [] }
    return groups.reduce(first) { $0.intersection($1) }.subtracting(["all", "ungrouped"]).sorted()
  }
}
