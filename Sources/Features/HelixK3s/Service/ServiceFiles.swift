import HelixCluster
package import HelixModel
package import HelixPlan

/// Detects changes to the environment files and drop-ins of a k3s unit.
///
/// Each node records the checksums of these files (see service-files.sh). Modification times are not enough, because
/// installers rewrite the files on every run. Also, changes made before the first recording must not cause a restart.
package enum ServiceFiles {
  /// Returns a checksum-recording script for each running k3s host that has no current checksums.
  ///
  /// `apply` runs these scripts before its first step, so that edits by tasks in the same run are detected.
  package static func pendingRecordScripts(in observation: Observation) -> [HostName: String] {
    var scripts: [HostName: String] = [:]
    for host in observation.hosts.keys {
      guard let unit = observation.value(of: K3sHostState.fact, on: host)?.unitWithStaleChecksums
      else { continue }
      scripts[host] = recordScript(unit)
    }
    return scripts
  }

  static func recordScript(_ unit: String) -> String {
    "\(ScriptLibrary.serviceFiles)\nhelix_record_service_files \(shellQuoted(unit))"
  }

  /// Returns the service files that earlier tasks in this run will write or delete.
  static func pathsChangedByTasks(on host: HostName, _ facts: inout FactReader) throws(Diagnostic)
    -> [String]
  {
    let patterns = try facts.read(K3sHostState.fact, on: host).watchedFiles
    return facts.changing("file", on: host).compactMap(changedPath).filter { path in
      patterns.contains { matches(path, $0) }
    }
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
