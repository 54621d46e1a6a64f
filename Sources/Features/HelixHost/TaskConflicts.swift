import HelixModel
import HelixSpec
import HelixTemplates

/// Detects tasks with incompatible desired states, which would undo each other on every run.
struct TaskConflicts {
  /// The tasks that remove a path, by host and path.
  private var tasksRemovingPath: [HostName: [String: TaskCall]] = [:]
  private var tasksRequiringPath: [HostName: [String: [TaskCall]]] = [:]
  /// The tasks that set the owner or mode of a path, either recursively or without creating the path.
  private var permissionTasks: [(path: String, call: TaskCall)] = []
  private var packageTasks: [HostName: [String: [TaskCall]]] = [:]
  /// The sysctl tasks, each of which manages one line of a file.
  private var sysctlTasks: [TaskCall] = []
  private(set) var diagnostics: [Diagnostic] = []

  mutating func add(_ call: TaskCall, _ address: ResourceAddress) {
    switch address.kind {
    case "file", "permissions", "permissions-below": record(path: address.name, call)
    case "package": record(packages: address.name, call)
    case "sysctl": sysctlTasks.append(call)
    default: break
    }
  }

  /// Runs the checks that need the complete set of tasks.
  mutating func compareAll(_ calls: [ResourceAddress: TaskCall]) {
    for call in sysctlTasks { checkSysctlFile(of: call, among: calls) }
    diagnostics += SysctlResource.sharedReloadDiagnostics(among: sysctlTasks)
    for host in tasksRemovingPath.keys.sorted() {
      for (path, calls) in (tasksRequiringPath[host] ?? [:]).sorted(by: { $0.key < $1.key }) {
        calls.forEach { checkDirectories(above: path, $0) }
      }
    }
    for host in Set(tasksRequiringPath.keys).union(tasksRemovingPath.keys).sorted() {
      checkDestinations(on: host)
    }
    for (path, call) in permissionTasks { checkPermissions(of: path, call) }
  }

  mutating func reportConflict(_ call: TaskCall, _ first: TaskCall, _ reason: String) {
    let location = first.location
    let diagnostic = Diagnostic(
      "this task conflicts with the task at \(location.file):\(location.line):\(location.column)",
      reason: "\(reason), so every run would undo one of the tasks",
      remedy: "remove one of the tasks, or run the play with ansible-playbook", at: call.location
    ).delegated()
    // Report each pair of tasks once, even if it conflicts on many hosts.
    if !diagnostics.contains(diagnostic) { diagnostics.append(diagnostic) }
  }
}

extension TaskConflicts {
  private mutating func record(path: String, _ call: TaskCall) {
    let arguments = Arguments(call)
    if arguments.text("state") == "absent" {
      tasksRemovingPath[call.host, default: [:]][path] = call
      return
    }
    tasksRequiringPath[call.host, default: [:]][path, default: []].append(call)
    if arguments.bool("recurse") == true || FileStateResource.setsOnlyPermissions(call) {
      permissionTasks.append((path, call))
    }
  }

  private mutating func record(packages names: String, _ call: TaskCall) {
    for specifier in names.split(separator: ",") {
      guard let package = PackageSpecifier(String(specifier)) else { continue }
      for first in packageTasks[call.host]?[package.name] ?? [] {
        guard let reason = Self.conflictDescription(of: package.name, call, first) else { continue }
        reportConflict(call, first, reason)
        break
      }
      packageTasks[call.host, default: [:]][package.name, default: []].append(call)
    }
  }

  private static func conflictDescription(
    of package: String, _ call: TaskCall, _ first: TaskCall
  ) -> String? {
    let states = [call, first].map { $0.arguments["state"]?.text ?? "present" }
    if states.contains("absent") {
      return states[0] == states[1] ? nil : "one task installs \(package) and the other removes it"
    }
    let versions = zip([call, first], states).compactMap { task, state in
      state == "latest"
        ? state
        : Arguments(task).texts("name").flatMap { $0.split(separator: ",") }
          .compactMap { PackageSpecifier($0.trimmingWhitespace) }.first { $0.name == package }?
          .version
    }
    return Set(versions).count > 1 ? "the tasks install different versions of \(package)" : nil
  }

  private mutating func checkDirectories(above path: String, _ call: TaskCall) {
    for directory in directories(above: path) {
      guard let removal = tasksRemovingPath[call.host]?[directory] else { continue }
      return reportConflict(call, removal, "one task removes \(directory), which contains \(path)")
    }
  }

  /// Reports a `copy` task if its `dest` is a directory containing paths managed by other tasks.
  ///
  /// The copy could overwrite one of the managed paths.
  private mutating func checkDestinations(on host: HostName) {
    let all = tasksRequiringPath[host] ?? [:]
    let copies = all.compactMapValues { $0.first { $0.sourceName != nil } }
    guard !copies.isEmpty else { return }
    let parents = Set(
      (Array(all.keys) + (tasksRemovingPath[host] ?? [:]).keys).flatMap(directories(above:)))
    for (path, call) in copies.sorted(by: { $0.key < $1.key }) where parents.contains(path) {
      let diagnostic = Diagnostic(
        "dest \"\(path)\" is a directory in which other tasks manage files",
        remedy: "set dest to \(path)/", at: call.location
      ).delegated()
      if !diagnostics.contains(diagnostic) { diagnostics.append(diagnostic) }
    }
  }

  /// Reports other tasks that set different permissions on the same path or, with `recurse`, on a path below it.
  private mutating func checkPermissions(of path: String, _ call: TaskCall) {
    let all = tasksRequiringPath[call.host] ?? [:]
    var others = [path: all[path] ?? []]
    if Arguments(call).bool("recurse") == true {
      others.merge(all.filter { $0.key.hasPrefix("\(path)/") }) { $1 }
    }
    for (other, tasks) in others.sorted(by: { $0.key < $1.key }) {
      for first in tasks where first.location != call.location {
        guard let argument = Self.conflictDescription(between: call, first) else { continue }
        reportConflict(call, first, "the tasks give \(other) a different \(argument)")
      }
    }
  }

  private static func conflictDescription(between all: TaskCall, _ one: TaskCall) -> String? {
    for name in ["owner", "group"] {
      if let text = all.arguments[name]?.text, let own = one.arguments[name]?.text, text != own {
        return name
      }
    }
    let isDirectory = one.arguments["state"]?.text == "directory"
    guard
      let own = try? Arguments(one).permissions("mode")?.applied(to: nil, isDirectory: isDirectory),
      let mode = try? Arguments(all).permissions("mode")?.applied(to: own, isDirectory: isDirectory)
    else { return nil }
    return mode == own ? nil : "mode"
  }

  /// Reports a conflict if another task overwrites the sysctl file with content that lacks this parameter's value.
  private mutating func checkSysctlFile(of call: TaskCall, among calls: [ResourceAddress: TaskCall])
  {
    let path = call.arguments["sysctl_file"]?.text ?? "/etc/sysctl.conf"
    guard let file = calls[ResourceAddress(host: call.host, kind: "file", name: path)],
      let parameter = call.arguments["name"]?.text.flatMap(KernelParameter.init),
      let value = Arguments(call).text("value"),
      let content = file.arguments["content"]?.text,
      parameter.value(in: content) != KernelValue(value).text
    else { return }
    reportConflict(call, file, "one task overwrites \(path) without the line that the other sets")
  }
}
