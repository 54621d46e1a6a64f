import Foundation
import TestSupport

/// The Velero double in Tests/Support/Doubles/Velero.
extension FailoverLab {
  /// The manifests that install Velero, in order.
  static var veleroManifests: [String] {
    get throws {
      try ["velero-fields", "install"].map {
        try text(of: "Tests/Support/Doubles/Velero/\($0).yaml")
      }
    }
  }

  /// Installs Velero's objects at the primary site.
  func installVelero() throws {
    for manifest in try Self.veleroManifests {
      try apply([manifest], on: "master-1")
      try kubectl("master-1", "wait --for=condition=Established crd --all --timeout=600s")
    }
  }

  /// Starts the Velero server of one cluster, which runs until it receives SIGTERM.
  func startVelero(kubeconfig: URL) throws -> RunningProcess {
    try workingCopy.start(
      repository.appending(path: "Tests/Support/Doubles/Velero/server").path,
      [workingCopy.folder.appending(path: "bucket").path, kubeconfig.path])
  }

  /// Takes a backup at the primary site, as the schedule `daily` would.
  func takeScheduledBackup() throws {
    let manifest = """
      apiVersion: velero.io/v1
      kind: Backup
      metadata: { name: nightly, namespace: velero, labels: { velero.io/schedule-name: daily } }
      spec: { defaultVolumesToFsBackup: true }
      """
    try kubectl("master-1", "-n velero rollout status daemonset/node-agent --timeout=600s")
    try apply([manifest], on: "master-1")
    try kubectl(
      "master-1",
      "-n velero wait '--for=jsonpath={.status.phase}=Completed' backups.velero.io/nightly --timeout=600s"
    )
  }
}
