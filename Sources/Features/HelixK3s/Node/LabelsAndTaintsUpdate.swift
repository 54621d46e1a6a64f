import HelixKubernetes
import HelixModel
import HelixPlan

/// The difference between a node's current and desired labels and taints.
struct LabelsAndTaintsUpdate {
  typealias TaintKey = LabelsAndTaints.TaintKey

  private let liveState: LiveLabelsAndTaints
  /// The node's labels and taints after the update.
  private var desiredState: LabelsAndTaints
  /// The label and taint names to record in the node annotation.
  private var namesToRecord: Set<String>
  /// The declared taints that are missing from the node and will not be re-added.
  private(set) var lostTaints: [TaintKey] = []

  /// Creates the update for a registered node.
  ///
  /// `configured` contains the labels and taints from the k3s settings currently on the host.
  init(from live: LiveLabelsAndTaints, to declared: LabelsAndTaints, configured: LabelsAndTaints) {
    self.liveState = live
    desiredState = declared
    namesToRecord = declared.names
    for taint in declared.taints.keys.sorted() where !taint.isRestorable {
      let isRecorded = live.recordedNames.contains(taint.name)
      if let value = live.managedEntries.taints[taint] {
        // Do not update a startup taint's value. Doing so could re-add the taint after its controller removes it.
        if taint.isStartupTaint { desiredState.taints[taint] = value }
      } else if isRecorded || configured.taints[taint] != nil {
        lostTaints.append(taint)
        desiredState.taints[taint] = nil
        if !isRecorded { namesToRecord.remove(taint.name) }
      }
    }
  }

  /// Creates the update for a node that registers during the run.
  init(registering declared: LabelsAndTaints) {
    liveState = LiveLabelsAndTaints(managedEntries: LabelsAndTaints(), recordedNames: [])
    desiredState = declared
    namesToRecord = declared.names
    // Skip NoExecute and startup taints. The kubelet sets them at registration, and a controller may then remove them.
    desiredState.taints = declared.taints.filter(\.key.isRestorable)
  }

  /// The taints to set.
  ///
  /// Unchanged taints are skipped, because they may have been removed from the node since planning.
  private var changedTaints: [TaintKey] {
    desiredState.taints.filter { liveState.managedEntries.taints[$0.key] != $0.value }.keys.sorted()
  }

  var evictsPods: Bool { changedTaints.contains(where: \.evictsPods) }

  /// Whether the update must be applied before config.yaml changes.
  ///
  /// Once a new taint is in config.yaml, later plans would treat it as lost instead of adding it.
  var mustPrecedeConfigChange: Bool { changedTaints.contains { !$0.isRestorable } }

  /// The missing taints that are neither startup taints nor recorded in the annotation, so may never have been applied.
  var unexplainedLostTaints: [TaintKey] {
    lostTaints.filter { !$0.isStartupTaint && !namesToRecord.contains($0.name) }
  }
}

// MARK: - Fields

extension LabelsAndTaintsUpdate {
  var reason: String {
    liveState.managedEntries == desiredState
      ? "only the annotation \(LiveLabelsAndTaints.annotation), which lists the managed labels and"
        + " taints, changes"
      : "labels or taints differ"
  }

  var fields: [FieldChange] {
    guard liveState.managedEntries == desiredState, liveState.recordedNames != namesToRecord else {
      return Self.fields(from: liveState.managedEntries, to: desiredState)
    }
    return [
      FieldChange(
        "managed labels and taints", before: Self.commaSeparated(liveState.recordedNames),
        after: Self.commaSeparated(namesToRecord))
    ]
  }

  static func fields(from old: LabelsAndTaints, to new: LabelsAndTaints) -> [FieldChange] {
    var fields: [FieldChange] = []
    let shown = { (value: String?) in value == "" ? "set" : value }
    func add<Key: Comparable>(_ category: String, _ before: [Key: String], _ after: [Key: String]) {
      for key in Set(before.keys).union(after.keys).sorted() where before[key] != after[key] {
        fields.append(
          FieldChange("\(category) \(key)", before: shown(before[key]), after: shown(after[key])))
      }
    }
    add("label", old.labels, new.labels)
    add("taint", old.taints, new.taints)
    return fields
  }

  private static func commaSeparated(_ names: Set<String>) -> String? {
    names.isEmpty ? nil : names.sorted().joined(separator: ",")
  }
}

// MARK: - Script

extension LabelsAndTaintsUpdate {
  /// Returns the script that updates the node.
  ///
  /// The script then waits up to `wait` seconds for evicted pods to be replaced.
  func script(for node: String, wait: Int) -> String {
    let labels = desiredState.labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    let removedLabels = liveState.managedEntries.labels.keys.filter {
      desiredState.labels[$0] == nil
    }.sorted()
    let removedTaints = liveState.managedEntries.taints.keys.filter {
      desiredState.taints[$0] == nil
    }.sorted()
    let recordedLast = changedTaints.filter { !$0.isRestorable }.map(\.name)
    let interim = liveState.recordedNames.union(namesToRecord.subtracting(recordedLast))
    return renderScript(
      .labelNode(
        node: node, labels: (labels + removedLabels.map { "\($0)-" }).joined(separator: ","),
        taints: changedTaints.map(desiredState.flag).joined(separator: ","),
        removedTaints: removedTaints.map(\.description).joined(separator: ","),
        annotationBefore: interim == liveState.recordedNames ? "" : annotationValue(interim),
        annotationAfter: interim == namesToRecord ? "" : annotationValue(namesToRecord), wait: wait)
    )
  }

  /// Returns the argument of `kubectl annotate` that records the managed names.
  private func annotationValue(_ names: Set<String>) -> String {
    LiveLabelsAndTaints.annotation + (Self.commaSeparated(names).map { "=\($0)" } ?? "-")
  }
}
