import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Updates the local kubeconfig after a restore, which may have replaced the cluster's CAs.
struct RestoredKubeconfig: Resource {
  private let restore: SnapshotRestore
  private let kubeconfig: ClusterKubeconfig

  /// Returns nil if cluster.yaml declares no kubeconfig.
  init?(after restore: SnapshotRestore) {
    guard let spec = restore.cluster.kubeconfig else { return nil }
    self.restore = restore
    kubeconfig = ClusterKubeconfig(cluster: restore.cluster, spec: spec, operation: .apply)
  }

  var address: ResourceAddress { kubeconfig.address }
  var location: SourceLocation? { kubeconfig.location }
  var requiredFacts: [FactQuery] { kubeconfig.requiredFacts }

  /// Never refuses, because a local file must not prevent a restore.
  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard let source = try? restore.source(&facts) else {
      return .unchanged(reason: "the restore is refused")
    }
    do throws(Diagnostic) {
      var change = try kubeconfig.changeAfterRestore(on: source.server, &facts)
      let start = StepID(restore.address, SnapshotRestore.startStepName)
      for index in change.steps.indices { change.steps[index].after.append(start) }
      return .change(change)
    } catch {
      var warning = error
      warning.severity = .warning
      return .unchanged(reason: "the file cannot be updated", warning: warning)
    }
  }
}
