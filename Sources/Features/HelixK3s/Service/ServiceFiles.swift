import HelixCluster
package import HelixModel
package import HelixPlan
import HelixSpec

/// Detects changes to the environment files and drop-ins of a k3s unit, and to the files that `K3sFiles` tracks.
///
/// Each node records the checksums of these files (see service-files.sh). Modification times are not enough, because
/// installers rewrite the files on every run. Also, changes made before the first recording must not cause a restart.
package enum ServiceFiles {
  /// Returns a checksum-recording script for each host that lacks current checksums of these files or the binary.
  ///
  /// `apply` runs these scripts before its first step, so that edits by tasks in the same run are detected.
  package static func pendingRecordScripts(in observation: Observation) -> [HostName: String] {
    var scripts: [HostName: String] = [:]
    for host in observation.hosts.keys {
      let unit = observation.value(of: K3sHostState.fact, on: host)?.unitWithStaleChecksums
      let tracked = observation.value(of: InstalledFiles.fact, on: host)?.pendingRecordScript
      let binary = BinaryRecord.pendingScript(on: host, in: observation)
      let pending = [unit.map(recordScript), tracked, binary].compactMap(\.self)
      if !pending.isEmpty { scripts[host] = pending.joined(separator: "\n") }
    }
    return scripts
  }

  static func recordScript(_ unit: String) -> String {
    renderScript(
      "\(ScriptLibrary.recordServiceFiles)\nhelix_record_service_files \(shellQuoted(unit))")
  }

  /// Returns the service files that earlier tasks in this run will write or delete.
  ///
  /// The deletion of a file that a setting names does not count, because k3s would not start without it.
  static func pathsChangedByTasks(on node: K3sNode, _ facts: inout FactReader) throws(Diagnostic)
    -> [String]
  {
    let patterns = try facts.read(K3sHostState.fact, on: node.host).watchedFiles
    let ofUnit = facts.changing("file", on: node.host).compactMap(changedPath).filter { path in
      patterns.contains { matches(path, $0) }
    }
    let tracked = K3sFiles(node: node)?.trackedPaths ?? []
    return ofUnit + pathsWrittenByTasks(on: node.host, facts).filter { tracked.contains($0) }
  }

  /// Returns a warning for each changed file of the user, because a failed restart cannot restore it.
  ///
  /// The warnings name no host, so that a plan shows each once.
  static func rollbackWarnings(for paths: [String], on node: K3sNode, _ state: K3sHostState)
    -> [Diagnostic]
  {
    let stopsAPI = node.role == .server && node.cluster.servers.count < 3
    return paths.compactMap { path in
      let isNamed = node.unmanagedFiles.contains(path)
      let isOfUnit =
        !path.contains("helix-infra") && state.watchedFiles.contains { matches(path, $0) }
      guard isNamed || isOfUnit else { return nil }
      return Diagnostic(
        "the change to \(path) cannot be rolled back",
        reason: "helix-infra has no copy of the previous file; if k3s rejects the new one, "
          + "\(stopsAPI ? "the cluster's API" : "the first restarted node") is down until you correct it",
        remedy: "to get a rollback, declare "
          + (isNamed ? "the file in k3s.files" : "variables in k3s.environment")
          + " in cluster.yaml",
        severity: .warning)
    }
  }

  /// Returns all files that earlier tasks in this run will write.
  static func pathsWrittenByTasks(on host: HostName, _ facts: FactReader) -> [String] {
    facts.changing("file", on: host).filter { $0.change.action != .delete }.compactMap(changedPath)
  }

  /// Returns the path of the file that a planned change writes or deletes.
  ///
  /// A written path is taken from the instruction, because the address of a `copy` task may be a directory.
  private static func changedPath(_ planned: FactReader.PlannedChange) -> String? {
    if planned.change.action == .delete { return planned.resource.address.name }
    for case .write(let file) in planned.change.steps.flatMap(\.instructions) { return file.path }
    return nil
  }

  /// Returns whether the path matches a pattern with at most one `*`.
  ///
  /// Patterns with several `*` are unsupported and do not match. A change to such a file is therefore missed in
  /// this run, and detected by the next plan.
  private static func matches(_ path: String, _ pattern: String) -> Bool {
    let parts = pattern.split(separator: "*", omittingEmptySubsequences: false).map(String.init)
    guard parts.count == 2 else { return path == pattern }
    return path.hasPrefix(parts[0]) && path.hasSuffix(parts[1])
  }
}
