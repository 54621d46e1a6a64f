import Foundation
import HelixInventory
package import HelixK3s
import HelixLinode
import HelixManifests
package import HelixModel
package import HelixPlan
import HelixPlaybooks
import HelixSSH
package import HelixSecrets
package import HelixSpec

/// The inventory and playbooks, read and checked: the desired state.
package struct Project {
  package let request: PlanRequest
  /// The work of a command; nil for playbooks.
  let operation: (any ClusterOperation)?
  let catalogue: Catalogue
  package let inventory: Inventory
  package let plays: [PlayCall]
  /// The hosts that the plays or the operation are about, each once, in order.
  package let hosts: [HostName]
  /// The names of the variables that `-e` sets.
  let given: Set<String>
  package let desired: DesiredState
  /// Every file that was read, with its SHA-256.
  package private(set) var sources: [String: String]
  package private(set) var warnings: [Diagnostic]
  /// Nil where it was not read from files.
  private(set) var vault: AnsibleVault?

  /// Of all files that were read and what was asked of them.
  var digest: String {
    let files = sources.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
    return shortDigest((files + request.playbooks + request.extraVariables).joined(separator: "\n"))
  }

  /// Reads an inventory alone.
  package static func inventory(
    _ folder: String, extraVariables: [String] = [], vault: AnsibleVault
  ) throws(Diagnostics) -> Inventory {
    try inventory(folder, extraVariables: extraVariables, reader: DiskSourceReader(vault: vault))
  }

  package static func inventory(
    _ folder: String, extraVariables: [String] = [], reader: DiskSourceReader
  ) throws(Diagnostics) -> Inventory {
    let extraVariables = try ExtraVariables.read(extraVariables, reader: reader)
    let inventory = try InventoryReader.read(
      folder: folder, reader: reader, extraVariables: extraVariables)
    return try reachedWithoutPlaybook(inventory, reader: reader, extraVariables: extraVariables)
  }

  /// Hosts are then reached as Ansible's own `ansible` would reach them, by the variables in the working
  /// folder, too.
  private static func reachedWithoutPlaybook(
    _ inventory: Inventory, reader: any SourceReader, extraVariables: Mapping
  ) throws(Diagnostics) -> Inventory {
    let seen = try InventoryReader.inventory(
      inventory, besidePlaybooksIn: ".", reader: reader, extraVariables: extraVariables)
    return try inventory.reached(as: [(seen, [])])
  }

  /// Reads the inventory and, unless there is an operation, the playbooks.
  ///
  /// - Throws: every mistake in them.
  package static func load(
    _ request: PlanRequest, operation: (any ClusterOperation)? = nil, catalogue: Catalogue,
    vault: AnsibleVault
  ) throws(Diagnostics) -> Project {
    let reader = DiskSourceReader(vault: vault)
    var project = try load(request, operation: operation, catalogue: catalogue, reader: reader)
    project.vault = vault
    project.sources = reader.sources
    // Uses its own reader, so that a saved plan does not depend on other playbooks.
    if let unapplied = try project.unappliedManifests(DiskSourceReader(vault: vault)) {
      project.warnings.append(unapplied)
    }
    return project
  }

  /// Does the same through any reader.
  package static func load(
    _ request: PlanRequest, operation: (any ClusterOperation)? = nil, catalogue: Catalogue,
    reader: any SourceReader
  ) throws(Diagnostics) -> Project {
    let extraVariables = try ExtraVariables.read(request.extraVariables, reader: reader)
    var inventory = try InventoryReader.read(
      folder: request.inventory, reader: reader, extraVariables: extraVariables
    ).losing(request.lost ?? [])
    var plays: [PlayCall] = []
    var warnings: [Diagnostic] = []
    if operation == nil, !request.playbooks.allSatisfy(catalogue.hasRole) {
      (plays, warnings, inventory) = try PlaybookReader(
        inventory: inventory, catalogue: catalogue.specs, sources: reader,
        options: request.playbookOptions(extraVariables)
      ).read(request.playbooks)
    } else {
      inventory = try reachedWithoutPlaybook(
        inventory, reader: reader, extraVariables: extraVariables)
      if operation == nil { plays = request.playbooks.map { play(giving: $0, to: inventory) } }
    }
    let everyHost = inventory.hosts.map(\.name)
    let desired: DesiredState
    let hosts: [HostName]
    if let operation {
      desired = DesiredState(stages: [try catalogue.stage("operation", of: operation, inventory)])
      hosts = operation.involvesHosts ? everyHost : []
    } else {
      try refuseNobody(plays, request)
      if plays.contains(where: { $0.roles.contains(LinodePoolRole.role.name) }) {
        inventory.autoscaler = try autoscalerProgram()
      }
      (plays, desired) = try PlayCompiler(request, catalogue, inventory).compile(plays)
      hosts = ((request.lost == nil ? [] : everyHost) + plays.flatMap(\.hosts)).uniqued()
    }
    var project = Project(
      request: request, operation: operation, catalogue: catalogue, inventory: inventory,
      plays: plays, hosts: hosts, given: Set(extraVariables.keys),
      desired: try desired.targeting(request.targets), sources: [:],
      warnings: inventory.warnings + warnings)
    project.warnings += try checkConnections(
      of: inventory, about: project.reached, changing: Array(project.changed))
    return project
  }

  /// Returns the play of a playbook that applies one built-in role to every host.
  private static func play(giving role: String, to inventory: Inventory) -> PlayCall {
    let hosts = inventory.hosts.map(\.name)
    let here = SourceLocation(file: role, line: 1, column: 1)
    return PlayCall(
      name: role, hosts: hosts, items: [.role(RoleCall(role: role, hosts: hosts, location: here))],
      location: here)
  }

  /// A limit or tag that leaves nothing of any play would look like a plan without changes.
  private static func refuseNobody(
    _ plays: [PlayCall], _ request: PlanRequest
  ) throws(Diagnostics) {
    if let limit = request.limit, plays.allSatisfy(\.hosts.isEmpty) {
      throw Diagnostics(
        Diagnostic(
          "--limit \"\(limit)\" matches no host of any play",
          remedy: "list the hosts with: helix-infra inventory --graph"))
    }
    if !request.tags.isEmpty, plays.allSatisfy(\.items.isEmpty) {
      throw Diagnostics(
        Diagnostic(
          "--tags \"\(request.tags.joined(separator: ","))\" matches no task or role of any play",
          remedy: "correct the tags, or leave them out"))
    }
  }

  /// The hosts that a run may change.
  var changed: Set<HostName> { Set(hosts + reached) }

  /// The hosts that a run connects to itself; Ansible sees to the others.
  private var reached: [HostName] {
    let cluster = isAboutCluster ? inventory.clusterMembers : []
    return desired.requiredFacts.keys + cluster
  }

  /// Whether a run looks at a host of the cluster or changes one.
  ///
  /// A role that calls the cluster's API runs on servers, whichever hosts its play selects.
  var isAboutCluster: Bool {
    guard inventory.cluster?.k3s.servers.isEmpty == false else { return false }
    let members = Set(inventory.clusterMembers)
    return hosts.contains(where: members.contains)
      || desired.requiredFacts.keys.contains(where: members.contains)
  }

  /// Every secret in inventory and playbooks, whether or not a plan writes it.
  var confidential: [SecretName] {
    let tasks = plays.flatMap(\.items).flatMap { item -> [TaskCall] in
      if case .tasks(let calls) = item { calls } else { [] }
    }
    return (inventory.cluster?.k3s.secrets ?? []) + inventory.variableSecrets
      + tasks.flatMap { $0.arguments.entries.flatMap(\.value.value.secrets) }
  }

  /// Checks connection settings before any host is contacted.
  ///
  /// It reports unsupported options, unresolved settings of the hosts in `names`, and a machine that
  /// `changed` has under two names. Both lists default to the cluster's hosts.
  ///
  /// - Returns: Warnings.
  @discardableResult package static func checkConnections(
    of inventory: Inventory, about names: [HostName]? = nil, changing changed: [HostName]? = nil
  ) throws(Diagnostics) -> [Diagnostic] {
    let reached = Set(names ?? inventory.clusterMembers)
    let found = ConnectionCheck.problems(
      of: inventory.hosts.filter(\.connectionProblems.isEmpty),
      changing: Set(changed ?? inventory.clusterMembers))
    var problems = found.filter { $0.severity == .error }
    for host in inventory.hosts where reached.contains(host.name) {
      problems += host.connectionProblems.filter { !problems.contains($0) }
    }
    guard problems.isEmpty else { throw Diagnostics(problems) }
    return found
  }

}

extension Inventory {
  fileprivate var clusterMembers: [HostName] {
    (cluster?.k3s.servers ?? []) + (cluster?.k3s.agents ?? [])
  }
}

extension Project {
  /// A warning when cluster.yaml has manifests, and no playbook of the folder applies them.
  func unappliedManifests(_ reader: some SourceReader) throws(Diagnostics) -> Diagnostic? {
    let roles = plays.flatMap(\.roles)
    guard let manifests = inventory.cluster?.manifests, request.tags.isEmpty,
      request.skipTags.isEmpty, roles.contains(K3sRole.role.name),
      !roles.contains(ManifestsRole.role.name)
    else { return nil }
    do throws(Diagnostic) {
      for folder in Set(request.playbooks.map { ($0 as NSString).deletingLastPathComponent }) {
        let folder = folder.isEmpty ? "." : folder
        for name in try reader.names(in: folder) ?? [] {
          guard name.hasSuffix(".yaml") || name.hasSuffix(".yml") else { continue }
          let text = try? reader.text(of: "\(folder)/\(name)")
          if text?.contains(ManifestsRole.role.name) == true { return nil }
        }
      }
    } catch { throw Diagnostics(error) }
    return Diagnostic(
      "the manifests of cluster.yaml are not applied",
      reason: "no playbook names the role \(ManifestsRole.role.name)",
      remedy: "add it to the roles of a play, after \(K3sRole.role.name)",
      at: manifests.location, severity: .warning)
  }
}
