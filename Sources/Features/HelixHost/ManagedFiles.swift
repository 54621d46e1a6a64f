package import HelixModel
package import HelixPlan
package import HelixSpec

/// Tracks the files written by `copy` and `template` tasks, in order to warn when a file's task is removed.
///
/// A file is owned by the playbooks that last applied it. A removed task is detected only if the run includes all of
/// those playbooks.
package struct ManagedFiles {
  private static let recordKeyPrefix: String = "managed file "
  /// The paths excluded from tracking, because the k3s role may manage them after their task is removed.
  private static let untrackedPaths: Set<String> = [K3sPaths.config, K3sPaths.registries]

  /// The digests of the requested playbooks, separated by commas.
  ///
  /// This value is recorded as the owner of each file that the run applies.
  private let ownerDigests: String
  /// The digests of the playbooks whose tasks are all included in this run.
  private let coveredPlaybooks: Set<String>
  /// Maps the address of each `copy` and `template` task to the path it writes if `dest` is a directory.
  private var copyDestinations: [ResourceAddress: String] = [:]
  private var declaredPaths: [HostName: Set<String>] = [:]
  private var deletedPaths: [HostName: [String]] = [:]

  /// - Parameters:
  ///   - tasks: All native tasks of the playbooks.
  ///   - playbooks: The identifiers of the requested playbooks.
  ///   - covering: The identifiers of the playbooks whose tasks are all included in `tasks`.
  package init(tasks: [TaskCall], playbooks: [String], covering: [String]) {
    ownerDigests = playbooks.map(shortDigest).joined(separator: ",")
    coveredPlaybooks = Set(covering.map(shortDigest))
    for call in tasks {
      let arguments = Arguments(call)
      if let (dest, inDirectory) = Self.destinations(of: call) {
        copyDestinations[ResourceAddress(host: call.host, kind: "file", name: dest)] = inDirectory
        declaredPaths[call.host, default: []].formUnion([dest, inDirectory])
      } else if FileStateResource.module.names.contains(call.module),
        let path = try? arguments.path("path")
      {
        declaredPaths[call.host, default: []].insert(path)
        if arguments.text("state") == "absent" { deletedPaths[call.host, default: []].append(path) }
      }
    }
  }

  /// Treats the entries of `k3s.files` as declared, so that a file can move there from a task without a warning.
  package mutating func declareFiles(of k3s: K3sSpec) {
    for file in k3s.files {
      for host in file.roles.flatMap({ $0 == .server ? k3s.servers : k3s.agents }) {
        declaredPaths[host, default: []].insert(file.path)
      }
    }
  }

  /// Returns an error for each entry of `k3s.files` that a task also writes on one of the entry's nodes.
  package static func conflicts(between tasks: [TaskCall], and k3s: K3sSpec) -> [Diagnostic] {
    k3s.files.compactMap { file -> Diagnostic? in
      let hosts: [HostName] = file.roles.flatMap { $0 == .server ? k3s.servers : k3s.agents }
      for call in tasks {
        guard let paths = destinations(of: call), hosts.contains(call.host),
          paths.dest == file.path || paths.inDirectory == file.path
        else { continue }
        return Diagnostic(
          "both a task and k3s.files write \(file.path) on \(call.host)",
          reason: "the task would change the file without a canary or a rollback",
          remedy: "remove the task at \(call.location)", at: file.location)
      }
      return nil
    }
  }

  /// Returns the `dest` of a `copy` or `template` task, and the path it writes if `dest` is a directory.
  private static func destinations(of call: TaskCall) -> (dest: String, inDirectory: String)? {
    let copyModules = FileContentResource.module.names + TemplateFileResource.module.names
    guard copyModules.contains(call.module), let dest = try? Arguments(call).path("dest") else {
      return nil
    }
    return (dest, FileContentResource.path(of: call, inDirectory: dest) ?? dest)
  }

  /// Returns warnings about tracked files that no longer have a task.
  ///
  /// Hosts with the same list of files share one warning.
  package func warnings(_ records: SecretFiles.Records) -> [Diagnostic] {
    let hosts = Dictionary(grouping: records.keys.sorted()) { host in
      pathsOwnedByCoveredPlaybooks(in: records[host] ?? [:]).filter { !isDeclared($0, on: host) }
    }
    return hosts.filter { !$0.key.isEmpty }.sorted { $0.value[0] < $1.value[0] }.map {
      warning(about: $0.key, on: $0.value)
    }
  }

  /// Records the files applied by a run.
  ///
  /// Files that no longer have a task are removed from the records, so their warning is not repeated.
  package func record(after plan: Plan, done: Set<StepID>, in records: inout SecretFiles.Records) {
    let copiesByHost = Dictionary(grouping: copyDestinations) { $0.key.host }
    for (host, record) in records {
      let written = Set(copiesByHost[host, default: []].flatMap { [$0.key.name, $0.value] })
      for path in pathsOwnedByCoveredPlaybooks(in: record) where !written.contains(path) {
        records[host]?[Self.recordKeyPrefix + path] = nil
      }
    }
    for change in plan.changes
    where change.status == .planned && change.steps.allSatisfy(done.contains) {
      guard let host = change.address.host, let inDirectory = copyDestinations[change.address]
      else {
        continue
      }
      // If the plan read a file inside `dest`, then `dest` is a directory.
      let isDirectory = change.usedFacts.contains {
        $0.fact.rawValue.hasSuffix("file:\(inDirectory)")
      }
      let path = isDirectory ? inDirectory : change.address.name
      // Skip paths with control characters, because the list of managed files stores one entry per line.
      guard !path.unicodeScalars.contains(where: { $0 < " " }), !Self.untrackedPaths.contains(path)
      else { continue }
      records[host]?[Self.recordKeyPrefix + path] = ownerDigests
    }
  }

  private func pathsOwnedByCoveredPlaybooks(in record: [String: String]) -> [String] {
    record.filter { key, owner in
      key.hasPrefix(Self.recordKeyPrefix)
        && owner.split(separator: ",").allSatisfy { coveredPlaybooks.contains(String($0)) }
    }.keys.map { String($0.dropFirst(Self.recordKeyPrefix.count)) }.sorted()
  }

  private func isDeclared(_ path: String, on host: HostName) -> Bool {
    declaredPaths[host]?.contains(path) == true
      || deletedPaths[host]?.contains { path.hasPrefix("\($0)/") } == true
  }

  private func warning(about paths: [String], on hosts: [HostName]) -> Diagnostic {
    Diagnostic(
      "no longer managed on \(shortList(hosts.map(\.rawValue))): \(paths.joined(separator: ", "))",
      reason: "when a playbook stops writing a file, the file stays on the host",
      remedy: "to keep the file, do nothing: this warning ends after the next apply; to delete a"
        + " file that nothing uses, add a file task with state: absent",
      severity: .warning)
  }
}
