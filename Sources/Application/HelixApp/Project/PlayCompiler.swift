import HelixAnsible
import HelixHost
import HelixK3sOps
import HelixModel
import HelixPlan
import HelixSpec
import HelixTemplates

/// Turns the plays of playbooks into the desired state.
struct PlayCompiler {
  private let catalogue: Catalogue
  private let inventory: Inventory
  private let ansibleOptions: AnsibleOptions
  private let lostNodeNames: [String]

  init(
    _ request: PlanRequest, _ extraVariables: ExtraVariables, _ catalogue: Catalogue,
    _ inventory: Inventory
  ) {
    self.catalogue = catalogue
    self.inventory = inventory
    lostNodeNames = request.lost ?? []
    ansibleOptions = AnsibleOptions(
      inventory: inventory.hostsFiles, playbooks: request.playbooks, limit: request.limit,
      tags: request.tags, skipTags: request.skipTags,
      extraVariables: extraVariables.ansibleArguments,
      builtInRoles: catalogue.specs.roles, nativeModules: catalogue.specs.modules.flatMap(\.names))
  }

  /// Compiles the plays into the desired state.
  ///
  /// If `--lost` is set, the first stage removes the lost nodes.
  func compile(
    _ plays: [PlayCall]
  ) throws(Diagnostics) -> (plays: [PlayCall], desired: DesiredState) {
    var result = try desiredState(of: plays)
    if !lostNodeNames.isEmpty {
      let removal = RemoveNodes(names: lostNodeNames, isLost: true)
      result.desired.stages.insert(
        try catalogue.stage("remove lost nodes", of: removal, inventory), at: 0)
    }
    return result
  }

  /// Returns the desired state and the updated plays.
  ///
  /// Plays with unsupported or conflicting tasks are delegated to Ansible.
  private func desiredState(
    of plays: [PlayCall]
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
      var playItems: [Stage.Item] = []
      for var item in plays[number].items.flatMap(splitLoop) {
        if case .role(var call) = item {
          call.earlierHostsByRole = given
          call.given = all
          later.removeFirst()
          call.laterRoles = Set(later)
          given[call.role, default: []] += call.hosts
          item = .role(call)
        }
        do throws(Diagnostics) {
          playItems.append(
            Stage.Item(resources: try resources(of: item, &declared)))
        } catch {
          found += error.all
        }
      }
      if let reason = found.reasonForAnsible(), case .tasks = plays[number].items.first,
        let delegated = plays[number].delegated(because: reason)
      {
        (plays[number], playItems, declared) = (delegated, [], before)
      } else {
        problems += found
      }
      items.append(playItems)
    }
    let conflicts = problems.isEmpty ? declared.findConflicts() : []
    for reason in conflicts {
      guard let number = plays.firstIndex(where: { $0.hasTask(at: reason.location) }),
        let delegated = plays[number].delegated(because: reason)
      else { continue }
      plays[number] = delegated
      // Compile all plays again, because running this play with Ansible may also resolve other conflicts.
      return try desiredState(of: plays)
    }
    problems += conflicts
    guard problems.isEmpty else { throw Diagnostics(problems) }
    let stages = try stages(of: plays, items)
    return (plays, DesiredState(stages: try declared.mergingAndGroupingTasks(stages)))
  }

  /// Converts the plays to plan stages.
  ///
  /// Consecutive delegated plays share one Ansible process, so that registered variables carry over.
  private func stages(
    of plays: [PlayCall], _ items: [[Stage.Item]]
  ) throws(Diagnostics) -> [Stage] {
    var stages: [Stage] = []
    for (number, play) in plays.enumerated() {
      let delegatedPlays = plays[number...].prefix { $0.ansiblePlay != nil }
      guard !delegatedPlays.isEmpty else {
        stages.append(Stage(title: play.name, items: items[number]))
        continue
      }
      guard number == 0 || plays[number - 1].ansiblePlay == nil else { continue }
      let resource = try AnsiblePlays(
        delegatedPlays.compactMap(\.ansiblePlay), on: delegatedPlays.flatMap(\.hosts),
        ansibleOptions,
        inventory: inventory)
      stages.append(Stage(title: play.name, items: [Stage.Item(resources: [resource])]))
    }
    return stages
  }

  /// Splits a looped task into one item per iteration.
  ///
  /// The iterations run sequentially on each host because they may modify the same file.
  private func splitLoop(_ item: PlayItem) -> [PlayItem] {
    guard case .tasks(let calls) = item else { return [item] }
    var lines: [[TaskCall]] = []
    var counts: [HostName: Int] = [:]
    for call in calls {
      let line = counts[call.host, default: 0]
      counts[call.host] = line + 1
      if line == lines.count { lines.append([]) }
      lines[line].append(call)
    }
    return lines.map(PlayItem.tasks)
  }

  private func resources(
    of item: PlayItem, _ declared: inout TaskDeclarations
  ) throws(Diagnostics) -> [any Resource] {
    switch item {
    case .ansible: return []
    case .role(let call): return try catalogue.resources(for: call, inventory: inventory)
    case .tasks(let calls):
      var problems: [Diagnostic] = []
      var resources: [any Resource] = []
      var previous: (call: TaskCall, resource: any Resource)?
      for call in calls.compactMap({ declared.withEarlierTasks($0) }) {
        do throws(Diagnostics) {
          let resource = try NativeModules.resource(for: call, after: previous)
          previous = (call, resource)
          // Skip a task whose package list is empty.
          if resource is PackageResource, resource.requiredFacts.isEmpty { continue }
          declared.add(call, resource.address)
          resources.append(resource)
        } catch {
          // Report an error once per task, not once per host.
          problems += error.all.filter { !problems.contains($0) }
        }
      }
      guard problems.isEmpty else { throw Diagnostics(problems) }
      return resources
    }
  }
}

extension PlayCall {
  /// The built-in roles that the play applies.
  var roles: [String] { items.compactMap(\.role) }

  /// The delegated play; nil if the play runs natively.
  var ansiblePlay: AnsiblePlay? {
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
