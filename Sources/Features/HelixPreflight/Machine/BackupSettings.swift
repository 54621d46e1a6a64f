import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Refuses settings with which k3s runs, but loses its backups.
///
/// A restore is exempt, because it needs the settings that the cluster had.
struct BackupSettings {
  private let node: K3sNode
  private let state: ClusterState
  private let observation: Observation

  init(_ node: K3sNode, _ state: ClusterState, _ observation: Observation) {
    (self.node, self.state, self.observation) = (node, state, observation)
  }

  var problems: [HostProblem] {
    guard node.role == .server, !node.operation.startsFromSnapshot else { return [] }
    let settings: K3sStartup.Settings = SettingChecks.settings(of: node, observation)
    let createsCluster: Bool = state.isNew && node.host == node.cluster.servers.first?.host
    let errors: [(name: String, error: Diagnostic?)] = [
      ("backups", stoppedBackupsError(settings)),
      ("etcd-s3-folder", createsCluster ? missingFolderError(settings) : nil),
    ]
    return errors.compactMap { name, error in
      error.map {
        HostProblem(
          name: name, diagnostic: $0, host: node.host, fixKeywords: nil, blockedNodes: .everyNode)
      }
    }
  }

  /// Returns the first setting that stops backups, unless a server already has it.
  private func stoppedBackupsError(_ settings: K3sStartup.Settings) -> Diagnostic? {
    func problems(_ settings: K3sStartup.Settings) -> [SettingProblem] {
      K3sStartup(settings, version: state.effectiveVersion).backupProblems.filter(\.stopsBackups)
    }
    let wanted: [SettingProblem] = problems(settings)
    guard !wanted.isEmpty else { return nil }
    let installed: [String] = state.installedServerSettings(observation).flatMap {
      problems($0.startupSettings)
    }.map(\.key)
    var error: Diagnostic? = wanted.first { !installed.contains($0.key) }?.diagnostic
    error?.severity = .error
    return error
  }

  private func missingFolderError(_ settings: K3sStartup.Settings) -> Diagnostic? {
    guard settings["etcd-s3"] == ["true"], settings["etcd-s3-bucket"] != nil,
      settings["etcd-s3-folder"] ?? [""] == [""]
    else { return nil }
    return Diagnostic(
      "a new cluster needs its own etcd-s3-folder",
      reason:
        "k3s's retention would also delete the snapshots of any other cluster in the same location",
      remedy:
        "add this line to k3s.server-config in cluster.yaml: etcd-s3-folder: \(node.cluster.name)")
  }
}
