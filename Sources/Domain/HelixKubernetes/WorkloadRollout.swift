package import HelixModel

/// The fields from which workload-rollout.sh decides whether a Deployment, DaemonSet or StatefulSet is rolled out.
package enum WorkloadRollout {
  /// The name and jsonpath of each variable that `helix_read_workload` reads after the object's identity, in order.
  ///
  /// Some variables list alternative paths, of which an object sets at most one.
  package static let columns: [(name: String, path: String)] = [
    ("generation", "{.metadata.generation}"),
    ("seen", "{.status.observedGeneration}"),
    ("wanted", "{.spec.replicas}{.status.desiredNumberScheduled}"),
    ("updated", "{.status.updatedReplicas}{.status.updatedNumberScheduled}"),
    ("all", "{.status.replicas}{.status.currentNumberScheduled}"),
    ("available", "{.status.availableReplicas}{.status.numberAvailable}"),
    ("ready", "{.status.readyReplicas}"),
    ("now", "{.status.currentRevision}"),
    ("next", "{.status.updateRevision}"),
    ("strategy", "{.spec.updateStrategy.type}"),
    ("partition", "{.spec.updateStrategy.rollingUpdate.partition}"),
    ("progress", #"{.status.conditions[?(@.type=="Progressing")].reason}"#),
  ]

  fileprivate static let row: String =
    "{.kind}/{.metadata.namespace}/{.metadata.name}" + columns.map { "|\($0.path)" }.joined()
}

extension ScriptLibrary {
  /// Defines `helix_workload_row`, `helix_read_workload` and `helix_is_rolled_out`.
  package static let workloadRollout: ScriptLibrary = ScriptLibrary(
    .workloadRollout(workloadRow: WorkloadRollout.row))
}
