import Foundation
import HelixInventory
import HelixKinds
package import HelixModel
package import HelixPlan
import HelixPlaybooks
import HelixSecrets
import HelixSSH

/// The inventory and playbooks, read and checked: the desired state.
package struct Project {
  let request: PlanRequest
  let inventory: Inventory
  let plays: [PlayCall]
  /// The names of the variables that `-e` sets.
  let given: Set<String>
  package let desired: DesiredState
  /// Every file that was read, with its SHA-256.
  private(set) var sources: [String: String]
  private(set) var warnings: [Diagnostic]
  /// Nil where it was not read from files.
  private(set) var vault: AnsibleVault?

  /// Of all files that were read and what was asked of them.
  var digest: String {
    let files = sources.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
    return shortDigest((files + request.playbooks + request.extraVariables).joined(separator: "\n"))
  }

  /// Reads an inventory alone.
  static func inventory(
    _ folder: String, extraVariables: [String] = [], vault: AnsibleVault
  ) throws(Diagnostics) -> Inventory {
    try inventory(folder, extraVariables: extraVariables, reader: DiskSourceReader(vault: vault))
  }

  static func inventory(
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

  /// Reads inventory and playbooks.
  ///
  /// - Throws: every mistake in them.
  static func load(_ request: PlanRequest, vault: AnsibleVault) throws(Diagnostics) -> Project {
    let reader = DiskSourceReader(vault: vault)
    var project = try load(request, reader: reader)
    project.vault = vault
    project.sources = reader.sources
    // Read by itself: a saved plan does not depend on other playbooks.
    if let unapplied = try project.unappliedManifests(DiskSourceReader(vault: vault)) {
      project.warnings.append(unapplied)
    }
    return project
  }

  /// Reads inventory and playbooks through any reader.
  ///
  /// - Throws: every mistake in them.
  package static func load(
    _ request: PlanRequest, reader: any SourceReader
  ) throws(Diagnostics) -> Project {
    let extraVariables = try ExtraVariables.read(request.extraVariables, reader: reader)
    let lost = request.lost ?? []
    var inventory = try InventoryReader.read(
      folder: request.inventory, reader: reader, extraVariables: extraVariables
    ).losing(lost)
    let options = PlaybookOptions(
      limit: request.limit.map {
        Located($0, at: SourceLocation(file: "--limit", line: 1, column: 1))
      },
      tags: request.tags, skipTags: request.skipTags,
      extraVariables: extraVariables)
    let playbooks = PlaybookReader(
      inventory: inventory, catalogue: Catalogue.specs, sources: reader, options: options)
    let declared: [PlayCall]
    var warnings: [Diagnostic] = []
    if request.playbooks.allSatisfy(isRole) {
      inventory = try reachedWithoutPlaybook(
        inventory, reader: reader, extraVariables: extraVariables)
      declared = request.playbooks.map { play(giving: $0, to: inventory, request.command) }
    } else {
      (declared, warnings, inventory) = try playbooks.read(request.playbooks)
    }
    try refuseNobody(declared, request)
    let farewell = play(
      giving: NodeRemovalRole.role.name, to: inventory, .removeLostNodes(lost))
    let declaredPlays = (lost.isEmpty || request.command != nil ? [] : [farewell]) + declared
    if declaredPlays.flatMap(\.items).contains(where: { $0.role == LinodePoolRole.role.name }) {
      inventory.autoscaler = try autoscalerProgram()
    }
    let ansible = AnsibleOptions(
      inventory: inventory.hostsFiles, playbooks: request.playbooks,
      limit: request.limit, tags: request.tags, skipTags: request.skipTags,
      extraVariables: request.extraVariables)
    let (plays, desired) = try desiredState(of: declaredPlays, ansible, inventory: inventory)
    var project = Project(
      request: request, inventory: inventory, plays: plays, given: Set(extraVariables.keys),
      desired: try desired.targeting(request.targets), sources: [:],
      warnings: inventory.warnings + warnings)
    project.warnings += try checkConnections(
      of: inventory, about: project.reached, changing: Array(project.changed))
    return project
  }

  /// Whether an argument names a native role rather than a file.
  static func isRole(_ name: String) -> Bool { Catalogue.specs.roles.contains { $0.name == name } }

  /// What a playbook would call that gives a native role to every host.
  private static func play(
    giving role: String, to inventory: Inventory, _ request: RoleRequest?
  ) -> PlayCall {
    // What is done at AWS concerns no host, and must be possible when none answers.
    let hosts = role == AWSFailoverRole.role.name ? [] : inventory.hosts.map(\.name)
    let here = SourceLocation(file: role, line: 1, column: 1)
    return PlayCall(
      name: role, hosts: hosts,
      items: [
        .role(RoleCall(role: role, hosts: hosts, request: request, location: here))
      ],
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

  /// The hosts that the plays are about, each once, in order.
  package var hosts: [HostName] {
    var seen: Set<HostName> = []
    return plays.flatMap(\.hosts).filter { seen.insert($0).inserted }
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
  /// A role that tells the cluster something does it on servers, whichever hosts it is given to.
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

  /// The desired state, and the plays as they turned out: one with tasks that no kind can do, or that
  /// contradict others, is left to Ansible, too.
  private static func desiredState(
    of plays: [PlayCall], _ ansible: AnsibleOptions, inventory: Inventory
  ) throws(Diagnostics) -> (plays: [PlayCall], desired: DesiredState) {
    var plays = plays
    var items: [[Stage.Item]] = []
    var given: [String: [HostName]] = [:]
    var declared = TaskDeclarations()
    var problems: [Diagnostic] = []
    var later = plays.flatMap(\.items).compactMap(\.role)
    let all = Set(later)
    for number in plays.indices {
      let before = declared
      declared.beginPlay()
      var found: [Diagnostic] = []
      var own: [Stage.Item] = []
      for var item in plays[number].items.flatMap(oneByOne) {
        if case .role(var call) = item {
          call.earlier = given
          call.given = all
          later.removeFirst()
          call.later = Set(later)
          given[call.role, default: []] += call.hosts
          item = .role(call)
        }
        do throws(Diagnostics) {
          own.append(
            Stage.Item(resources: try resources(of: item, inventory: inventory, &declared)))
        } catch {
          found += error.all
        }
      }
      if let reason = found.reasonForAnsible(), case .tasks = plays[number].items.first,
        let delegated = plays[number].delegated(because: reason)
      {
        (plays[number], own, declared) = (delegated, [], before)
      } else {
        problems += found
      }
      items.append(own)
    }
    let contradictions = problems.isEmpty ? declared.findContradictions() : []
    for reason in contradictions {
      guard let number = plays.firstIndex(where: { $0.hasTask(at: reason.location) }),
        let delegated = plays[number].delegated(because: reason)
      else { continue }
      plays[number] = delegated
      // Only all plays together show a contradiction, and without this one's tasks others may be free of them.
      return try desiredState(of: plays, ansible, inventory: inventory)
    }
    problems += contradictions
    guard problems.isEmpty else { throw Diagnostics(problems) }
    let stages = try stages(of: plays, items, ansible, inventory: inventory)
    return (plays, DesiredState(stages: try declared.joining(stages)))
  }

  /// One process of Ansible has consecutive plays, so that what they register lives on.
  private static func stages(
    of plays: [PlayCall], _ items: [[Stage.Item]], _ ansible: AnsibleOptions, inventory: Inventory
  ) throws(Diagnostics) -> [Stage] {
    var stages: [Stage] = []
    for (number, play) in plays.enumerated() {
      let row = plays[number...].prefix { $0.ansible != nil }
      guard !row.isEmpty else {
        stages.append(Stage(title: play.name, items: items[number]))
        continue
      }
      guard number == 0 || plays[number - 1].ansible == nil else { continue }
      let resource = try AnsiblePlays(
        row.compactMap(\.ansible), on: row.flatMap(\.hosts), ansible, inventory: inventory)
      stages.append(Stage(title: play.name, items: [Stage.Item(resources: [resource])]))
    }
    return stages
  }

  /// What HelixSSH cannot do is told before anything is asked, and so is what could not be filled in
  /// of the hosts that a command is about, and whether it changes one machine under two names: each time
  /// the cluster's hosts, unless it names others.
  ///
  /// - Returns: Warnings.
  @discardableResult static func checkConnections(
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

  /// A loop's elements as lines of their own: on one host they are done one after the other, since
  /// they may work on the same file.
  private static func oneByOne(_ item: PlayItem) -> [PlayItem] {
    guard case .tasks(let calls) = item else { return [item] }
    var lines: [[TaskCall]] = []
    var counts: [HostName: Int] = [:]
    for call in calls {
      let turn = counts[call.host, default: 0]
      counts[call.host] = turn + 1
      if turn == lines.count { lines.append([]) }
      lines[turn].append(call)
    }
    return lines.map(PlayItem.tasks)
  }

  private static func resources(
    of item: PlayItem, inventory: Inventory, _ declared: inout TaskDeclarations
  ) throws(Diagnostics) -> [any Resource] {
    switch item {
    case .ansible: return []
    case .role(let call): return try Catalogue.resources(for: call, inventory: inventory)
    case .tasks(let calls):
      var problems: [Diagnostic] = []
      var resources: [any Resource] = []
      for call in calls.compactMap({ declared.withEarlierTasks($0) }) {
        do throws(Diagnostics) {
          let resource = try Catalogue.resource(for: call)
          // A list of packages that turned out empty.
          guard !resource.requiredFacts.isEmpty else { continue }
          declared.add(call, resource.address)
          resources.append(resource)
        } catch {
          // One task on many hosts is wrong once.
          problems += error.all.filter { !problems.contains($0) }
        }
      }
      guard problems.isEmpty else { throw Diagnostics(problems) }
      return resources
    }
  }
}

extension Inventory {
  fileprivate var clusterMembers: [HostName] {
    (cluster?.k3s.servers ?? []) + (cluster?.k3s.agents ?? [])
  }
}

extension PlayCall {
  /// Itself, where Ansible runs it.
  fileprivate var ansible: AnsiblePlay? {
    if case .ansible(let play) = items.first { play } else { nil }
  }

  fileprivate func hasTask(at location: SourceLocation?) -> Bool {
    items.contains { item in
      if case .tasks(let calls) = item { calls.contains { $0.location == location } } else { false }
    }
  }
}

extension PlayItem {
  fileprivate var role: String? { if case .role(let call) = self { call.role } else { nil } }
}

extension Project {
  /// A warning when cluster.yaml has manifests, and no playbook of the folder applies them.
  func unappliedManifests(_ reader: some SourceReader) throws(Diagnostics) -> Diagnostic? {
    let roles = plays.flatMap(\.items).compactMap { item in
      if case .role(let call) = item { call.role } else { nil }
    }
    guard let manifests = inventory.cluster?.manifests, request.command == nil,
      request.tags.isEmpty, request.skipTags.isEmpty, roles.contains(K3sRole.role.name),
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
