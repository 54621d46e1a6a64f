package import HelixCluster
import HelixInventory
import HelixManifests
package import HelixModel
package import HelixPlan
import HelixPlaybooks
import HelixSSH
package import HelixSecrets
package import HelixSpec
import HelixYAML

/// The validated inventory and playbooks, and the desired state that they describe.
package struct Project {
  package let request: PlanRequest
  /// The cluster operation to run, or nil if the command runs playbooks.
  let operation: (any ClusterOperation)?
  let catalogue: Catalogue
  package let inventory: Inventory
  package let plays: [PlayCall]
  /// The hosts that the plays or the operation select, in order and without duplicates.
  package let hosts: [HostName]
  let extraVariables: ExtraVariables
  package let desired: DesiredState
  /// The facts that `desired` needs, by host.
  let requiredFacts: [HostName: [FactRequest]]
  /// Every file that was read, with its SHA-256.
  package private(set) var sources: [String: String]
  package private(set) var warnings: [Diagnostic]
  /// The vault that decrypted the files; nil if the project was loaded through a custom reader.
  private(set) var vault: AnsibleVault?

  /// A digest of all source files, playbook names, extra variables and lost nodes.
  var digest: String {
    let files = sources.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
    let lost: [String] = (request.lost ?? []).map { "lost \($0)" }
    return shortDigest(
      (files + request.playbooks + extraVariables.publicArguments + lost).joined(separator: "\n"))
  }

  /// Reads an inventory without playbooks.
  package static func inventory(
    _ directory: String, extraVariables: [String] = [], vault: AnsibleVault
  ) throws(Diagnostics) -> Inventory {
    try inventory(directory, extraVariables: extraVariables, reader: DiskSourceReader(vault: vault))
  }

  package static func inventory(
    _ directory: String, extraVariables: [String] = [], reader: DiskSourceReader
  ) throws(Diagnostics) -> Inventory {
    let extra = try ExtraVariables(extraVariables, reader: reader)
    let extraVariables: Mapping = extra.variables
    var inventory = try InventoryReader.read(
      folder: directory, reader: reader, extraVariables: extraVariables)
    inventory.vaultedValues = VaultedValues(reader, commandLine: extra.credentials)
    return try applyingAdHocVariables(inventory, reader: reader, extraVariables: extraVariables)
      .resolvingAliases
  }

  /// Applies connection variables defined in the working directory, like the ad hoc `ansible` command.
  private static func applyingAdHocVariables(
    _ inventory: Inventory, reader: any SourceReader, extraVariables: Mapping
  ) throws(Diagnostics) -> Inventory {
    let seen = try InventoryReader.inventory(
      inventory, besidePlaybooksIn: ".", reader: reader, extraVariables: extraVariables)
    return try inventory.withConnections(as: [(seen, [])])
  }

  /// Loads the inventory, and also loads the playbooks if `operation` is nil.
  ///
  /// - Throws: all errors in those files.
  package static func load(
    _ request: PlanRequest, operation: (any ClusterOperation)? = nil, catalogue: Catalogue,
    vault: AnsibleVault
  ) throws(Diagnostics) -> Project {
    let reader = DiskSourceReader(vault: vault)
    var project = try load(request, operation: operation, catalogue: catalogue, reader: reader)
    project.vault = vault
    project.sources = reader.sources
    project.warnings += project.nothingEncryptedWarnings()
    // Use a separate reader, so that unrelated playbooks are not recorded as sources of a saved plan.
    project.warnings += try project.unappliedSectionWarnings(DiskSourceReader(vault: vault))
    return project
  }

  /// Loads a project through the given reader.
  package static func load(
    _ request: PlanRequest, operation: (any ClusterOperation)? = nil, catalogue: Catalogue,
    reader: any SourceReader
  ) throws(Diagnostics) -> Project {
    let extra = try ExtraVariables(request.extraVariables, reader: reader)
    let extraVariables: Mapping = extra.variables
    var inventory = try InventoryReader.read(
      folder: request.inventory, reader: reader, extraVariables: extraVariables
    ).markingLost(request.lost ?? [])
    inventory.vaultedValues = VaultedValues(reader, commandLine: extra.credentials)
    var request = request
    if request.playbooks.isEmpty {
      if operation == nil { try refuseUnselectedCluster(inventory, reader: reader) }
      request.playbooks = [inventory.cluster?.playbook?.value ?? PlanRequest.defaultPlaybook]
    }
    var plays: [PlayCall] = []
    var warnings: [Diagnostic] = []
    if operation == nil, !request.playbooks.allSatisfy(catalogue.hasRole) {
      (plays, warnings, inventory) = try PlaybookReader(
        inventory: inventory, catalogue: catalogue.specs, sources: reader,
        options: request.playbookOptions(extraVariables)
      ).read(request.playbooks)
    } else {
      inventory = try applyingAdHocVariables(
        inventory, reader: reader, extraVariables: extraVariables)
      if operation == nil { plays = request.playbooks.map { play(applying: $0, to: inventory) } }
    }
    inventory = inventory.resolvingAliases
    try inferUpgradeStrategy(in: &inventory, plays, request)
    let everyHost = inventory.hosts.map(\.name)
    let desired: DesiredState
    let hosts: [HostName]
    if let operation {
      desired = DesiredState(stages: [try catalogue.stage("operation", of: operation, inventory)])
      hosts = operation.connectsToHosts ? everyHost : []
    } else {
      try refuseEmptySelection(plays, request)
      if let role = catalogue.pools?.role, plays.contains(where: { $0.roles.contains(role.name) }) {
        inventory.autoscalers = try autoscalerPrograms()
      }
      try buildKustomizations(for: plays.flatMap(\.roles), in: &inventory, reader: reader)
      (plays, desired) = try PlayCompiler(request, extra, catalogue, inventory).compile(plays)
      hosts = ((request.lost == nil ? [] : everyHost) + plays.flatMap(\.hosts)).uniqued()
    }
    let targeted = try desired.targeting(request.targets)
    var project = Project(
      request: request, operation: operation, catalogue: catalogue, inventory: inventory,
      plays: plays, hosts: hosts, extraVariables: extra,
      desired: targeted, requiredFacts: targeted.requiredFacts, sources: [:],
      warnings: request.inventoryWarnings + inventory.warnings + warnings)
    try project.refuseFileConflicts()
    project.warnings += try checkConnections(
      of: inventory, about: project.contactedHosts, changing: Array(project.affectedHosts))
    return project
  }

  /// Returns the project for the next operation of the same command; the files are not read again.
  func continuing(with operation: any ClusterOperation) throws(Diagnostics) -> Project {
    let desired = DesiredState(stages: [try catalogue.stage("operation", of: operation, inventory)])
    return Project(
      request: request, operation: operation, catalogue: catalogue, inventory: inventory,
      plays: [], hosts: hosts, extraVariables: extraVariables, desired: desired,
      requiredFacts: desired.requiredFacts, sources: sources, warnings: [], vault: vault)
  }

  /// Throws an error that lists the repository's clusters if there is neither a cluster nor a default playbook.
  private static func refuseUnselectedCluster(
    _ inventory: Inventory, reader: any SourceReader
  ) throws(Diagnostics) {
    let playbook = PlanRequest.defaultPlaybook
    guard inventory.cluster == nil, (try? reader.text(of: playbook)) == nil,
      let remedy = ClusterDirectory.selectionRemedy(insteadOf: inventory.directory, reader: reader)
    else { return }
    throw Diagnostics(
      Diagnostic(
        "playbook \"\(playbook)\" does not exist",
        reason: "the selected inventory has no cluster.yaml that names another playbook",
        remedy: "\(remedy), or specify a playbook"))
  }

  /// Builds only the kustomizations that the roles apply.
  private static func buildKustomizations(
    for roles: [String], in inventory: inout Inventory, reader: any SourceReader
  ) throws(Diagnostics) {
    if roles.contains(ManifestsRole.role.name) {
      try InventoryReader.buildManifests(in: &inventory, reader: reader)
    }
    if roles.contains(RoleSpec.systemUpgrade.name) {
      try InventoryReader.buildControllerManifests(in: &inventory, reader: reader)
    }
  }

  /// Throws the errors of failed kustomize builds, for which a plan only defers the phase.
  package func requireBuiltKustomizations() throws(Diagnostics) {
    let errors = inventory.cluster?.manifests?.unbuilt.compactMap(\.error) ?? []
    guard errors.isEmpty else { throw Diagnostics(errors) }
  }

  /// Returns a play that applies one built-in role to every host.
  private static func play(applying role: String, to inventory: Inventory) -> PlayCall {
    let hosts = inventory.hosts.map(\.name)
    let here = SourceLocation(file: role, line: 1, column: 1)
    return PlayCall(
      name: role, hosts: hosts, items: [.role(RoleCall(role: role, hosts: hosts, location: here))],
      location: here)
  }

  /// Throws an error if `--limit` or `--tags` matches nothing.
  ///
  /// Otherwise the mistake would look like a plan with no changes.
  private static func refuseEmptySelection(
    _ plays: [PlayCall], _ request: PlanRequest
  ) throws(Diagnostics) {
    if let limit = request.limit, plays.allSatisfy(\.hosts.isEmpty) {
      throw Diagnostics(
        Diagnostic(
          "--limit \"\(limit)\" matches no host of any play",
          remedy: "list the hosts with: \(.listHosts)"))
    }
    if !request.tags.isEmpty, plays.allSatisfy(\.items.isEmpty) {
      throw Diagnostics(
        Diagnostic(
          "--tags \"\(request.tags.joined(separator: ","))\" matches no task or role of any play",
          remedy: "correct the tags, or omit --tags"))
    }
  }

  /// The hosts that a run may change.
  var affectedHosts: Set<HostName> { Set(hosts + contactedHosts) }

  /// The hosts that helix-infra connects to directly, rather than through Ansible.
  var contactedHosts: [HostName] {
    let cluster = involvesCluster ? inventory.clusterMembers : []
    return requiredFacts.keys + cluster
  }

  /// Whether a run reads or changes a host of the cluster.
  ///
  /// Roles that call the Kubernetes API always run on the servers, regardless of the hosts selected by the play.
  var involvesCluster: Bool {
    guard inventory.cluster?.k3s.servers.isEmpty == false else { return false }
    let members = Set(inventory.clusterMembers)
    return hosts.contains(where: members.contains)
      || requiredFacts.keys.contains(where: members.contains)
  }

  /// The native tasks of all plays.
  var tasks: [TaskCall] {
    plays.flatMap(\.items).flatMap { item -> [TaskCall] in
      if case .tasks(let calls) = item { calls } else { [] }
    }
  }

  /// Every secret in inventory and playbooks, whether or not a plan writes it.
  var declaredSecrets: [SecretName] {
    // Include the secrets in variables and task arguments, because they may appear there in an encoded form.
    let arguments = tasks.flatMap { $0.arguments.entries.flatMap(\.value.value.secrets) }
    return (KnownSecrets.names(usedBy: inventory) + inventory.variableSecrets + arguments).uniqued()
  }

  /// Checks connection settings before any host is contacted.
  ///
  /// Unsupported options and unresolved settings are reported for the hosts in `names`. Two hosts in `changed` are
  /// reported if they are the same machine. Both lists default to the cluster's hosts.
  ///
  /// - Returns: The warnings about the connection settings.
  @discardableResult package static func checkConnections(
    of inventory: Inventory, about names: [HostName]? = nil, changing changed: [HostName]? = nil
  ) throws(Diagnostics) -> [Diagnostic] {
    let reached = Set(names ?? inventory.clusterMembers)
    let found = ConnectionCheck.problems(
      of: inventory.hosts.filter(\.connectionProblems.isEmpty), reaching: reached,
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
  /// The inventory with the addresses that the SSH configuration gives its servers and agents.
  fileprivate var resolvingAliases: Inventory {
    var resolved: Inventory = self
    resolved.hosts = ConnectionCheck.resolvingAliases(of: Set(clusterMembers), in: hosts)
    return resolved
  }

  /// The servers and agents.
  package var clusterMembers: [HostName] {
    (cluster?.k3s.servers ?? []) + (cluster?.k3s.agents ?? [])
  }
}
