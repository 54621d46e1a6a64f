package import HelixModel
package import HelixPlan
package import HelixSpec

/// What the tasks of all plays want, so that each knows of those before it, and several about one thing become
/// one.
package struct TaskDeclarations {
  private var calls: [ResourceAddress: TaskCall] = [:]
  /// What several tasks say of one thing, as one task.
  private var joined: [ResourceAddress: TaskCall] = [:]
  /// Things whose last task has the place of all: they begin when all is there that they read.
  private var comingLast: Set<ResourceAddress> = []
  /// The files and packages that tasks of the play under way are about.
  private var earlier: [HostName: [ResourceAddress]] = [:]
  /// Hosts on which a task wants fresh package lists, for those that install something behind it.
  private var refreshed: Set<HostName> = []
  private var contradictions = TaskConflicts()

  package init() {}

  package mutating func beginPlay() { earlier = [:] }

  /// The task with what it must know of those before it; nil when it only says how later ones do theirs.
  package mutating func withEarlierTasks(_ call: TaskCall) -> TaskCall? {
    var call = call
    if PackageResource.module.names.contains(call.module) {
      if PackageResource.onlyRefreshes(call) {
        refreshed.insert(call.host)
        return nil
      }
      if refreshed.contains(call.host), call.arguments["update_cache"] == nil {
        call.arguments.set(
          .init(
            key: "update_cache", keyLocation: call.location,
            value: YAMLNode(.bool(true), at: call.location)))
      }
    }
    if ServiceResource.renews(call) { call.earlier = earlier[call.host] ?? [] }
    return call
  }

  /// Takes in the task of a resource.
  package mutating func add(_ call: TaskCall, _ address: ResourceAddress) {
    if ["file", "package"].contains(address.kind) {
      earlier[call.host, default: []].append(address)
    }
    guard let first = calls[address] else {
      calls[address] = call
      contradictions.add(call, address)
      return
    }
    let both = join(call, first, address)
    calls[address] = both
    joined[address] = both
  }

  /// What the tasks contradict each other in, once all are taken in.
  package mutating func findContradictions() -> [Diagnostic] {
    contradictions.compareAll(calls)
    return contradictions.found
  }

  /// Puts what belongs together in one place: what several tasks say of one thing, and files that decide on who
  /// can log in with the service that reads them.
  package func joining(_ stages: [Stage]) throws(Diagnostics) -> [Stage] {
    ConnectionGuard.gathering(try joiningTasks(stages))
  }

  private func joiningTasks(_ stages: [Stage]) throws(Diagnostics) -> [Stage] {
    guard !joined.isEmpty else { return stages }
    var left: [ResourceAddress: Int] = [:]
    for resource in stages.flatMap(\.items).flatMap(\.resources) {
      if joined[resource.address] != nil { left[resource.address, default: 0] += 1 }
    }
    let counts = left
    var stages = stages
    for stage in stages.indices {
      for item in stages[stage].items.indices {
        var kept: [any Resource] = []
        for resource in stages[stage].items[item].resources {
          let address = resource.address
          guard let call = joined[address], let rest = left[address] else {
            kept.append(resource)
            continue
          }
          left[address] = rest - 1
          let isItsTurn = comingLast.contains(address) ? rest == 1 : rest == counts[address]
          if isItsTurn { kept.append(try NativeModules.resource(for: call)) }
        }
        stages[stage].items[item].resources = kept
      }
    }
    return stages
  }
}

extension TaskDeclarations {
  /// Two tasks about one thing as one; what they disagree in is kept as the first has it, and told.
  private mutating func join(
    _ call: TaskCall, _ first: TaskCall, _ address: ResourceAddress
  ) -> TaskCall {
    let isNamed = !address.name.isEmpty
    let (new, old) = (TaskSettings(call, isNamed: isNamed), TaskSettings(first, isNamed: isNamed))
    if call.module != first.module || new.conflicts(with: old) {
      contradictions.refuse(
        call, first,
        "they want different states of \(address.name.isEmpty ? address.kind : address.name)")
    }
    if address.kind == "service", new.addsAnything(to: old) || ServiceResource.renews(call) {
      comingLast.insert(address)
    }
    var both = first
    for entry in call.arguments.entries
    where both.arguments[entry.key] == nil || new.outranks(old, in: entry.key) {
      both.arguments.set(entry)
    }
    let known = Set(first.earlier)
    both.earlier += call.earlier.filter { !known.contains($0) }
    return both
  }
}

/// What a task says of how something should be.
struct TaskSettings {
  private var settings: [String: String] = [:]

  /// Arguments that say what a task is about.
  private static let names: Set<String> = ["name", "path", "dest"]
  /// Arguments that say how it does its work.
  private static let ways: Set<String> = [
    "update_cache", "cache_valid_time", "install_recommends", "allow_downgrade", "daemon_reload",
  ]

  /// - Parameters:
  ///   - call: The task.
  ///   - isNamed: Whether the thing is known by a name; else the name is what is wanted, as of a host.
  init(_ call: TaskCall, isNamed: Bool) {
    for entry in call.arguments.entries
    where !Self.ways.contains(entry.key) && !(isNamed && Self.names.contains(entry.key)) {
      settings[entry.key] = JSONText.write(entry.value.value)
    }
    if let bytes = call.bytes { settings["content"] = Base64.encode(bytes) }
    let modules = PackageResource.module.names + SysctlResource.module.names
    if settings["state"] == nil, modules.contains(call.module) {
      settings["state"] = "\"present\""
    }
  }

  func addsAnything(to other: TaskSettings) -> Bool {
    settings.contains { key, _ in other.settings[key] == nil || outranks(other, in: key) }
  }

  func conflicts(with other: TaskSettings) -> Bool {
    settings.contains { key, wish in
      other.settings[key].map { $0 != wish } == true && !outranks(other, in: key)
        && !other.outranks(self, in: key)
    }
  }

  /// Whether it wants the same and more: what is restarted runs, and the latest version is one.
  func outranks(_ other: TaskSettings, in key: String) -> Bool {
    guard key == "state", let wish = settings[key], let lesser = other.settings[key] else {
      return false
    }
    return [
      "\"restarted\"": ["\"started\"", "\"reloaded\""], "\"reloaded\"": ["\"started\""],
      "\"latest\"": ["\"present\""],
    ][wish]?.contains(lesser) == true
  }
}
