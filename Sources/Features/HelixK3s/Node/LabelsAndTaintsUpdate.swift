import HelixKubernetes
import HelixModel
import HelixPlan

/// The difference between a node's current and desired labels and taints.
struct LabelsAndTaintsUpdate {
  typealias TaintKey = LabelsAndTaints.TaintKey

  private let live: LiveLabelsAndTaints
  /// The node's labels and taints after the update.
  private var wanted: LabelsAndTaints
  /// The label and taint names to record in the node annotation.
  private var names: Set<String>
  /// The declared taints that are missing from the node and will not be re-added.
  private(set) var lostTaints: [TaintKey] = []

  /// Creates the update for a registered node.
  ///
  /// `configured` contains the labels and taints from the k3s settings currently on the host.
  init(from live: LiveLabelsAndTaints, to declared: LabelsAndTaints, configured: LabelsAndTaints) {
    self.live = live
    wanted = declared
    names = declared.names
    for taint in declared.taints.keys.sorted() where !taint.isRestorable {
      let isRecorded = live.recordedNames.contains(taint.name)
      if let value = live.managed.taints[taint] {
        // Do not update a startup taint's value. Doing so could re-add the taint after its controller removes it.
        if taint.isStartup { wanted.taints[taint] = value }
      } else if isRecorded || configured.taints[taint] != nil {
        lostTaints.append(taint)
        wanted.taints[taint] = nil
        if !isRecorded { names.remove(taint.name) }
      }
    }
  }

  /// Creates the update for a node that registers during the run.
  init(registering declared: LabelsAndTaints) {
    live = LiveLabelsAndTaints(managed: LabelsAndTaints(), recordedNames: [])
    wanted = declared
    names = declared.names
    // Skip NoExecute and startup taints. The kubelet sets them at registration, and a controller may then remove them.
    wanted.taints = declared.taints.filter(\.key.isRestorable)
  }

  /// The taints to set.
  ///
  /// Unchanged taints are skipped, because they may have been removed from the node since planning.
  private var changedTaints: [TaintKey] {
    wanted.taints.filter { live.managed.taints[$0.key] != $0.value }.keys.sorted()
  }

  var evicts: Bool { changedTaints.contains(where: \.evicts) }

  /// Whether the update must be applied before config.yaml changes.
  ///
  /// Once a new taint is in config.yaml, later plans would treat it as lost instead of adding it.
  var precedesConfig: Bool { changedTaints.contains { !$0.isRestorable } }

  /// The missing taints for which there is no evidence that they were ever applied.
  var unexplainedLostTaints: [TaintKey] {
    lostTaints.filter { !$0.isStartup && !names.contains($0.name) }
  }
}

// MARK: - Fields

extension LabelsAndTaintsUpdate {
  var reason: String {
    live.managed == wanted
      ? "only the annotation \(LiveLabelsAndTaints.annotation), which lists the managed labels and"
        + " taints, changes"
      : "labels or taints differ"
  }

  var fields: [FieldChange] {
    guard live.managed == wanted, live.recordedNames != names else {
      return Self.fields(from: live.managed, to: wanted)
    }
    return [
      FieldChange(
        "remembered", before: Self.commaSeparated(live.recordedNames),
        after: Self.commaSeparated(names))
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
    let labels = wanted.labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    let removedLabels = live.managed.labels.keys.filter { wanted.labels[$0] == nil }.sorted()
    let removedTaints = live.managed.taints.keys.filter { wanted.taints[$0] == nil }.sorted()
    let recordedLast = changedTaints.filter { !$0.isRestorable }.map(\.name)
    let interim = live.recordedNames.union(names.subtracting(recordedLast))
    return renderScript(
      PackageResources.label_node_sh,
      [
        "node": node,
        "labels": (labels + removedLabels.map { "\($0)-" }).joined(separator: ","),
        "taints": changedTaints.map(wanted.flag).joined(separator: ","),
        "removed_taints": removedTaints.map(\.description).joined(separator: ","),
        "annotation_before": interim == live.recordedNames ? "" : annotation(interim),
        "annotation_after": interim == names ? "" : annotation(names),
        "wait": wait,
      ], using: [.kubectl, Self.evictedPods])
  }

  private static let evictedPods = ScriptLibrary(
    "evicted-pods.sh", PackageResources.evicted_pods_sh)

  /// Returns the argument of `kubectl annotate` that records the managed names.
  private func annotation(_ names: Set<String>) -> String {
    LiveLabelsAndTaints.annotation + (Self.commaSeparated(names).map { "=\($0)" } ?? "-")
  }
}
