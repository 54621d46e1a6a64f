import HelixKubernetes
import HelixModel
import HelixPlan

/// The labels and taints of a node, as configured by `node-label` and `node-taint`.
///
/// k3s sets them only when a node registers, so they are changed through the API. An annotation on the node records the
/// ones that helix-infra manages, which are removed once they are no longer configured; all others are preserved.
struct K3sLabelsAndTaints: Resource {
  static let kind = "k3s-node"
  let node: K3sNode
  /// The labels and taints of all nodes of the cluster.
  let fact: Fact<[String: LiveLabelsAndTaints]?>

  var address: ResourceAddress { node.address(Self.kind) }
  var location: SourceLocation? { node.location }
  /// A server is updated through its own API, so that it depends on no other server.
  var dependencies: [Dependency] {
    Dependency.on([node.address(K3sService.kind)])
      + Dependency.on(node.role == .server ? [] : api.waits, .selected)
  }

  private var api: ClusterAPI { ClusterAPI(cluster: node.cluster) }
  private var wanted: LabelsAndTaints { Self.wanted(node) }

  static func wanted(_ node: K3sNode) -> LabelsAndTaints {
    LabelsAndTaints(node.cluster.settings(of: node.host, node.role))
  }

  /// Returns the fact that all nodes of a cluster share.
  static func fact(of cluster: K3sCluster) -> Fact<[String: LiveLabelsAndTaints]?> {
    let wanted = cluster.nodes(at: cluster.version.location).map { ($0.name, Self.wanted($0)) }
    return LiveLabelsAndTaints.fact(Dictionary(wanted, uniquingKeysWith: { first, _ in first }))
  }

  var requiredFacts: [FactQuery] {
    api.requiredFacts + [FactQuery(K3sHostState.fact, on: node.host)]
      + node.cluster.servers.map { FactQuery(fact, on: $0.host) }
  }

  /// The live labels and taints of all nodes, read once per plan.
  private struct View: Sendable {
    var nodes: [String: LiveLabelsAndTaints]
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let wanted = wanted
    let nothing = ComparisonOutcome.unchanged(reason: "no labels or taints are configured")
    switch try api.availability(&facts) {
    case .unavailable(let why): return wanted.isEmpty ? nothing : .deferred(why)
    case .starting(let host):
      guard !wanted.isEmpty else { return nothing }
      let isNew = try ClusterState.read(node.cluster, &facts).isNew
      return isNew ? .change(registered(wanted, on: host)) : .deferred(comparedLater)
    case .available(let host):
      let context = try facts.shared(View.self) { (facts) throws(Diagnostic) in
        guard let nodes = try facts.read(fact, on: host) else {
          throw Diagnostic("the Kubernetes API did not return the node list")
        }
        return View(nodes: nodes)
      }
      guard let live = context.nodes[node.name], try isMember(&facts) else {
        return wanted.isEmpty ? nothing : .change(registered(wanted, on: host))
      }
      let fields = fields(from: live, to: wanted)
      guard !fields.isEmpty else {
        return wanted.isEmpty ? nothing : .unchanged(reason: "labels and taints are up to date")
      }
      return .change(
        change(.update, fields, reason: "labels or taints differ", live, wanted, on: host))
    }
  }

  /// Returns whether the host is a member; if not, a Node of its name is stale and is deleted before it joins.
  private func isMember(_ facts: inout FactReader) throws(Diagnostic) -> Bool {
    let state = try facts.read(K3sHostState.fact, on: node.host)
    return try ClusterState.read(node.cluster, &facts).isMember(node.role, state)
  }

  /// Returns the change for a new node, which registers with its labels and taints and lacks only the annotation.
  private func registered(_ wanted: LabelsAndTaints, on host: HostName) -> ResourceChange {
    let none = LiveLabelsAndTaints(marks: LabelsAndTaints(), remembered: [])
    return change(
      .create, fields(from: none, to: wanted).filter { $0.name != Self.annotationField },
      reason: "the node is not in the cluster yet", none, wanted, on: host)
  }
}

// MARK: - Difference

extension K3sLabelsAndTaints {
  private var comparedLater: Diagnostic {
    Diagnostic(
      "cannot compare the labels and taints of \(node.name) until cluster \(node.cluster.name) is running",
      reason: "the current values must be read from the Kubernetes API",
      remedy: "apply this plan, then run apply again",
      at: .resource(address))
  }

  private static let annotationField = "remembered"

  private func fields(from live: LiveLabelsAndTaints, to wanted: LabelsAndTaints) -> [FieldChange] {
    var fields: [FieldChange] = []
    let shown = { (value: String?) in value == "" ? "set" : value }
    func add<Key: Comparable>(_ sort: String, _ before: [Key: String], _ after: [Key: String]) {
      for key in Set(before.keys).union(after.keys).sorted() where before[key] != after[key] {
        fields.append(
          FieldChange("\(sort) \(key)", before: shown(before[key]), after: shown(after[key])))
      }
    }
    add("label", live.marks.labels, wanted.labels)
    add("taint", live.marks.taints, wanted.taints)
    if fields.isEmpty, live.remembered != wanted.names {
      fields.append(
        FieldChange(
          Self.annotationField, before: Self.commaSeparated(live.remembered),
          after: Self.commaSeparated(wanted.names)))
    }
    return fields
  }

  private static func commaSeparated(_ names: Set<String>) -> String? {
    names.isEmpty ? nil : names.sorted().joined(separator: ",")
  }

  private func disruption(_ live: LiveLabelsAndTaints, _ wanted: LabelsAndTaints) -> String? {
    let evicts = wanted.taints.contains { key, value in
      key.effect == "NoExecute" && live.marks.taints[key] != value
    }
    return evicts ? "evicts the pods on \(node.name) that do not tolerate the new taint" : nil
  }
}

// MARK: - Steps

extension K3sLabelsAndTaints {
  private func change(
    _ action: Action, _ fields: [FieldChange], reason: String, _ live: LiveLabelsAndTaints,
    _ wanted: LabelsAndTaints, on host: HostName
  ) -> ResourceChange {
    let host = node.role == .server ? node.host : host
    return ResourceChange(
      action, fields: fields, reason: reason,
      disruption: action == .create ? nil : disruption(live, wanted),
      dependencies: Dependency.on(dependencies.targets(.selected).filter { $0.host == host }),
      steps: [step("mark", "label and taint \(node.name)", on: host, [instruction(live, wanted)])])
  }

  private func instruction(_ live: LiveLabelsAndTaints, _ wanted: LabelsAndTaints) -> Instruction {
    let labels = wanted.labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    let taints = wanted.taints.sorted { $0.key < $1.key }.map { taint, value in
      value.isEmpty ? "\(taint)" : "\(taint.key)=\(value):\(taint.effect)"
    }
    let removedLabels = live.marks.labels.keys.filter { wanted.labels[$0] == nil }.sorted()
    let removedTaints = live.marks.taints.keys.filter { wanted.taints[$0] == nil }.sorted()
    let all = live.remembered.union(wanted.names)
    let dropsNames = all != wanted.names
    let script = renderScript(
      PackageResources.label_node_sh,
      [
        "node": node.name,
        "labels": (labels + removedLabels.map { "\($0)-" }).joined(separator: ","),
        "taints": taints.joined(separator: ","),
        "removed_taints": removedTaints.map(\.description).joined(separator: ","),
        "annotation_before": dropsNames && all == live.remembered ? "" : annotation(all),
        "annotation_after": dropsNames ? annotation(wanted.names) : "",
      ], using: [.kubectl])
    return .run(titled: "label and taint \(node.name)", script)
  }

  /// Returns the argument of `kubectl annotate` that records the managed names.
  private func annotation(_ names: Set<String>) -> String {
    LiveLabelsAndTaints.annotation + (Self.commaSeparated(names).map { "=\($0)" } ?? "-")
  }
}
