import TestSupport

/// A workload of three replicas, and the status of its rollout.
struct WorkloadStatus {
  let kind: String
  /// The JSON of `spec.updateStrategy`; a Deployment has none.
  var strategy: String = "{}"
  var updated: Int = 3
  var all: Int = 3
  var ready: Int = 3
  var available: Int = 3
  var isObserved: Bool = true
  /// Whether a StatefulSet's current revision is not its update revision.
  var revisionsDiffer: Bool = false
  /// The reason of a Deployment's `Progressing` condition.
  var progress: String = "ReplicaSetUpdated"

  static let onDelete: String = #"{"type":"OnDelete"}"#
  /// A strategy for which the API sets no default partition.
  static let typeOnly: String = #"{"type":"RollingUpdate"}"#
  static func partition(_ ordinal: Int) -> String {
    #"{"rollingUpdate":{"partition":\#(ordinal)}}"#
  }

  /// Returns the object with its status.
  func json(name: String) -> String {
    let workload: String = RealObjectsTests.workload(kind, name, spec: specFields)
    let common: String = #""observedGeneration":\#(isObserved ? 1 : 0)"#
    return #"\#(workload.dropLast()),"status":{\#(common),\#(statusFields)}}"#
  }

  private var specFields: String {
    switch kind {
    // Without a deadline, the controller does not record that it cannot create a ReplicaSet.
    case "Deployment": #""replicas":3,"progressDeadlineSeconds":\#(Int32.max),"#
    case "DaemonSet": #""updateStrategy":\#(strategy),"#
    default: #""replicas":3,"serviceName":"db","updateStrategy":\#(strategy),"#
    }
  }

  private var statusFields: String {
    let replicas: String =
      #""replicas":\#(all),"updatedReplicas":\#(updated),"readyReplicas":\#(ready),"#
      + #""availableReplicas":\#(available),"#
    switch kind {
    case "Deployment":
      return replicas
        + #""conditions":[{"type":"Progressing","status":"True","reason":"\#(progress)"}]"#
    case "DaemonSet":
      return #""desiredNumberScheduled":3,"currentNumberScheduled":\#(all),"numberMisscheduled":0,"#
        + #""updatedNumberScheduled":\#(updated),"numberReady":\#(ready),"numberAvailable":\#(available)"#
    default:
      return replicas + #""currentRevision":"a","updateRevision":"\#(revisionsDiffer ? "b" : "a")""#
    }
  }
}

extension WorkloadStatus {
  /// Returns a status that the API accepts, and that is often close to complete.
  static func random(using generator: inout SeededGenerator) -> WorkloadStatus {
    func pick<Value>(_ values: [Value]) -> Value {
      values[Int.random(in: values.indices, using: &generator)]
    }
    func atMost(_ limit: Int) -> Int { max(0, limit - pick([0, 0, 0, 0, 1, 2, 3])) }
    var status = WorkloadStatus(
      kind: pick(["Deployment", "DaemonSet", "StatefulSet", "StatefulSet"]))
    if status.kind == "StatefulSet" { status.strategy = pick([typeOnly] + (0...4).map(partition)) }
    status.all = pick([2, 3, 3, 3, 4])
    (status.updated, status.ready) = (atMost(status.all), atMost(status.all))
    status.available = atMost(status.ready)
    status.isObserved = pick([true, true, true, true, false])
    status.revisionsDiffer = pick([true, false])
    status.progress = pick([
      "ReplicaSetUpdated", "NewReplicaSetAvailable", "ProgressDeadlineExceeded",
    ])
    return status
  }
}
