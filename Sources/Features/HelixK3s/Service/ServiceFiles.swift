import HelixCluster
package import HelixModel
package import HelixPlan

/// The environment files and drop-ins of a k3s unit, whose checksums each node records; see service-files.sh.
///
/// Modification times are not enough: installers rewrite these files on every run, and a file that changed before
/// helix-infra recorded it must not restart a cluster.
package enum ServiceFiles {
  /// Returns the script that records the files, for each host that runs k3s without a current record.
  ///
  /// `apply` runs them before its first step, so that a task of the same run counts as a change.
  package static func missingRecords(in observation: Observation) -> [HostName: String] {
    var scripts: [HostName: String] = [:]
    for host in observation.hosts.keys {
      guard let unit = observation.value(of: K3sHostState.fact, on: host)?.unrecordedUnit
      else { continue }
      scripts[host] = recordScript(unit)
    }
    return scripts
  }

  static func recordScript(_ unit: String) -> String {
    "\(ScriptLibrary.serviceFiles)\nhelix_record_service_files \(shellQuoted(unit))"
  }

  /// Returns the paths among the files of a running k3s that earlier tasks of this run write or delete.
  static func changing(on host: HostName, _ facts: inout FactReader) throws(Diagnostic) -> [String]
  {
    let patterns = try facts.read(K3sHostState.fact, on: host).watchedFiles
    return facts.changing("file", on: host).compactMap(changedPath).filter { path in
      patterns.contains { matches(path, $0) }
    }
  }

  /// Returns the path whose content changes; the address of a `copy` may be the directory that it writes into.
  private static func changedPath(_ planned: FactReader.PlannedChange) -> String? {
    if planned.change.action == .delete { return planned.resource.address.name }
    for case .write(let file) in planned.change.steps.flatMap(\.instructions) { return file.path }
    return nil
  }

  /// Supports one `*`; the next plan detects changes to the files of any other pattern.
  private static func matches(_ path: String, _ pattern: String) -> Bool {
    let parts = pattern.split(separator: "*", omittingEmptySubsequences: false).map(String.init)
    guard parts.count == 2 else { return path == pattern }
    return path.hasPrefix(parts[0]) && path.hasSuffix(parts[1])
  }
}
