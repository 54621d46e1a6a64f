package import HelixModel
package import HelixPlan
package import HelixSpec

/// Collects the tasks of all plays, adds context from earlier tasks, and merges tasks for the same resource.
package struct TaskDeclarations {
  private var calls: [ResourceAddress: TaskCall] = [:]
  /// The merged task for each resource declared by more than one task.
  private var mergedTasks: [ResourceAddress: TaskCall] = [:]
  /// The services whose merged task runs at the position of the last original task.
  ///
  /// This ensures that a service starts after its files are written.
  private var servicesMergedAtLastTask: Set<ResourceAddress> = []
  /// The files and packages that the current play has declared so far.
  private var earlierResources: [HostName: [ResourceAddress]] = [:]
  private var refreshes = PackageRefreshes()
  private var conflicts = TaskConflicts()
  private var equivalentPathError: Diagnostic?

  package init() {}

  package mutating func beginPlay() { earlierResources = [:] }

  /// Adds context from earlier tasks to a task.
  ///
  /// Returns nil if the task only updates the package lists, because later `apt` tasks perform the update.
  package mutating func withEarlierTasks(_ call: TaskCall) -> TaskCall? {
    var call = call
    if PackageResource.module.names.contains(call.module) { return refreshes.inherited(by: call) }
    if ServiceResource.restartsOrReloads(call) {
      call.earlierResources = earlierResources[call.host] ?? []
    }
    return call
  }

  /// Registers the task that declares a resource.
  package mutating func add(_ call: TaskCall, _ address: ResourceAddress) {
    if ["file", "package"].contains(address.kind) {
      earlierResources[call.host, default: []].append(address)
    }
    if address.kind == "file",
      let path = FileContentResource.path(of: call, inDirectory: address.name)
    {
      earlierResources[call.host, default: []].append(
        ResourceAddress(host: call.host, kind: ServiceResource.fileInDirectoryKind, name: path))
    }
    guard let first = calls[address] else {
      calls[address] = call
      conflicts.add(call, address)
      return
    }
    // Swift compares strings by canonical equivalence, but a host has a file for each spelling.
    if let known = calls.index(forKey: address),
      ExactText(calls[known].key.name) != ExactText(address.name)
    {
      equivalentPathError = Diagnostic(
        "\"\(address.name)\" has two Unicode spellings",
        reason:
          "this task and the one at \(first.location) name files that differ only in their normalization",
        remedy: "rename or delete one of the files", at: call.location)
      return
    }
    let merged = merge(call, first, address)
    calls[address] = merged
    mergedTasks[address] = merged
  }

  /// Returns the conflicts between tasks.
  ///
  /// Call this method after adding all tasks.
  package mutating func findConflicts() -> [Diagnostic] {
    conflicts.compareAll(calls)
    return conflicts.diagnostics
  }

  /// Merges tasks for the same resource, and groups lockout-protected files with their service.
  package func mergingAndGroupingTasks(_ stages: [Stage]) throws(Diagnostics) -> [Stage] {
    if let equivalentPathError { throw Diagnostics(equivalentPathError) }
    return ConnectionGuard.groupingFilesWithServices(try mergingTasks(stages))
  }

  private func mergingTasks(_ stages: [Stage]) throws(Diagnostics) -> [Stage] {
    guard !mergedTasks.isEmpty else { return stages }
    var remaining: [ResourceAddress: Int] = [:]
    for resource in stages.flatMap(\.items).flatMap(\.resources) {
      if mergedTasks[resource.address] != nil { remaining[resource.address, default: 0] += 1 }
    }
    let counts = remaining
    var stages = stages
    for stage in stages.indices {
      for item in stages[stage].items.indices {
        var kept: [any Resource] = []
        for resource in stages[stage].items[item].resources {
          let address = resource.address
          guard let call = mergedTasks[address], let count = remaining[address] else {
            kept.append(resource)
            continue
          }
          remaining[address] = count - 1
          let isMergePosition =
            servicesMergedAtLastTask.contains(address) ? count == 1 : count == counts[address]
          if isMergePosition { kept.append(try NativeModules.resource(for: call)) }
        }
        stages[stage].items[item].resources = kept
      }
    }
    return stages
  }
}

extension TaskDeclarations {
  /// Merges two tasks for the same resource.
  ///
  /// If the tasks conflict, the first task's value is kept and an error is recorded.
  private mutating func merge(
    _ call: TaskCall, _ first: TaskCall, _ address: ResourceAddress
  ) -> TaskCall {
    let isNamed = !address.name.isEmpty
    let (new, old) = (TaskSettings(call, isNamed: isNamed), TaskSettings(first, isNamed: isNamed))
    if call.module != first.module || new.conflicts(with: old) {
      conflicts.reportConflict(
        call, first,
        "the tasks set different states for \(address.name.isEmpty ? address.kind : address.name)")
    }
    if address.kind == "service",
      new.addsRequirements(to: old) || ServiceResource.restartsOrReloads(call)
    {
      servicesMergedAtLastTask.insert(address)
    }
    var merged = first
    for entry in call.arguments.entries
    where merged.arguments[entry.key] == nil || new.subsumes(old, in: entry.key) {
      merged.arguments.set(entry)
    }
    let known = Set(first.earlierResources)
    merged.earlierResources += call.earlierResources.filter { !known.contains($0) }
    return merged
  }
}

/// The arguments of a task that describe the desired state.
struct TaskSettings {
  private var settings: [String: String] = [:]

  /// The arguments that identify the resource.
  private static let identifyingArguments: Set<String> = ["name", "path", "dest"]
  /// The arguments that only control how a change is made.
  private static let behaviorArguments: Set<String> = [
    "update_cache", "cache_valid_time", "install_recommends", "allow_downgrade", "daemon_reload",
  ]

  /// - Parameters:
  ///   - call: The task.
  ///   - isNamed: Whether `name` identifies the resource. If false, `name` is desired state, such as a hostname.
  init(_ call: TaskCall, isNamed: Bool) {
    for entry in call.arguments.entries
    where !Self.behaviorArguments.contains(entry.key)
      && !(isNamed && Self.identifyingArguments.contains(entry.key))
    {
      settings[entry.key] = JSONText.write(entry.value.value)
    }
    if let bytes = call.bytes { settings["content"] = Base64.encode(bytes) }
    if let name = call.sourceName { settings["src"] = name }
    let modules = PackageResource.module.names + SysctlResource.module.names
    if settings["state"] == nil, modules.contains(call.module) {
      settings["state"] = "\"present\""
    }
  }

  func addsRequirements(to other: TaskSettings) -> Bool {
    settings.contains { key, _ in other.settings[key] == nil || subsumes(other, in: key) }
  }

  func conflicts(with other: TaskSettings) -> Bool {
    settings.contains { key, value in
      other.settings[key].map { $0 != value } == true && !subsumes(other, in: key)
        && !other.subsumes(self, in: key)
    }
  }

  /// Whether this task's `state` implies the other task's `state`.
  ///
  /// For example, `restarted` implies `started`, and `latest` implies `present`.
  func subsumes(_ other: TaskSettings, in key: String) -> Bool {
    guard key == "state", let value = settings[key], let otherValue = other.settings[key] else {
      return false
    }
    return [
      "\"restarted\"": ["\"started\"", "\"reloaded\""], "\"reloaded\"": ["\"started\""],
      "\"latest\"": ["\"present\""],
    ][value]?.contains(otherValue) == true
  }
}
