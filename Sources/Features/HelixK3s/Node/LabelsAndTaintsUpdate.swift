import HelixKubernetes
import HelixModel
import HelixPlan

/// The difference between the labels and taints that a node has and those that it should have.
struct LabelsAndTaintsUpdate {
  typealias TaintKey = LabelsAndTaints.TaintKey

  private let live: LiveLabelsAndTaints
  /// The node's labels and taints after the update.
  private var wanted: LabelsAndTaints
  /// The names that the node's annotation lists after the update.
  private var names: Set<String>
  /// The declared taints that the node lacks and that are not restored.
  private(set) var lostTaints: [TaintKey] = []

  /// Creates the update for a registered node; `configured` has the labels and taints in the host's k3s settings.
  init(from live: LiveLabelsAndTaints, to declared: LabelsAndTaints, configured: LabelsAndTaints) {
    self.live = live
    wanted = declared
    names = declared.names
    for taint in declared.taints.keys.sorted() where !taint.isRestorable {
      let isRecorded = live.recordedNames.contains(taint.name)
      if let value = live.managed.taints[taint] {
        // Keep a startup taint's live value: a new value would re-add the taint if its controller removes it first.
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
    // The kubelet sets NoExecute and startup taints at registration, and a controller may since have removed them.
    wanted.taints = declared.taints.filter(\.key.isRestorable)
  }

  /// The taints to set.
  ///
  /// An unchanged one is not set again, because the node may have lost it since the plan.
  private var changedTaints: [TaintKey] {
    wanted.taints.filter { live.managed.taints[$0.key] != $0.value }.keys.sorted()
  }

  var evicts: Bool { changedTaints.contains(where: \.evicts) }

  /// Whether the update must precede the config.yaml change, after which a new taint would be treated as lost.
  var precedesConfig: Bool { changedTaints.contains { !$0.isRestorable } }

  /// The lost taints that the node may never have had.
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
  /// Returns the script that updates the node, and then waits up to `wait` seconds until evicted pods are replaced.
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
