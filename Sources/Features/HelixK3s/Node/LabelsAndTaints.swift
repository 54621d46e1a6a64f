import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan

/// The declared or actual labels and taints of a node.
struct LabelsAndTaints: Sendable, Hashable {
  /// The key and effect, which identify a taint on its node.
  struct TaintKey: Sendable, Hashable, Comparable, CustomStringConvertible {
    var key: String
    var effect: String

    var description: String { "\(key):\(effect)" }
    /// The taint's name in the node's annotation.
    var name: String { "taint/\(self)" }
    var evictsPods: Bool { effect == "NoExecute" }

    /// Whether a controller is known to remove the taint once a new node is ready for pods.
    var isStartupTaint: Bool {
      // Cilium, Istio, Datadog and several CSI drivers use these suffixes, each with its own domain prefix.
      key.hasSuffix("/agent-not-ready") || key.hasSuffix("/not-ready")
        || Self.startupKeys.contains(key)
        || Self.startupDomains.contains { key.hasPrefix("\($0)/") }
    }

    /// Whether helix-infra re-adds this taint if it disappears from a registered node.
    var isRestorable: Bool { !evictsPods && !isStartupTaint }

    private static let startupKeys: Set<String> = [
      "karpenter.sh/unregistered",
      "node.cloudprovider.kubernetes.io/uninitialized", "node.cluster.x-k8s.io/uninitialized",
      "node.kubernetes.io/network-unavailable",
    ]
    private static let startupDomains = [
      "ignore-taint.cluster-autoscaler.kubernetes.io", "readiness.k8s.io",
      "startup-taint.cluster-autoscaler.kubernetes.io",
    ]

    static func < (left: TaintKey, right: TaintKey) -> Bool {
      (left.key, left.effect) < (right.key, right.effect)
    }
  }

  var labels: [String: String] = [:]
  var taints: [TaintKey: String] = [:]

  var isEmpty: Bool { labels.isEmpty && taints.isEmpty }

  /// Parses the `node-label` and `node-taint` settings.
  init(_ settings: K3sSettings) {
    for word in settings["node-label"]?.items ?? [] {
      let (key, value) = Self.parseLabel(word)
      labels[key] = value
    }
    for taint in (settings["node-taint"]?.items ?? []).compactMap({ NodeTaint(flag: $0) }) {
      taints[TaintKey(key: taint.key, effect: taint.effect)] = taint.value
    }
  }

  init() {}

  private static func parseLabel(_ word: String) -> (String, String) {
    let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    return (String(parts[0]), parts.count == 2 ? String(parts[1]) : "")
  }

  /// Formats a taint as a `key=value:effect` argument for k3s or kubectl.
  func flag(_ taint: TaintKey) -> String {
    NodeTaint(key: taint.key, value: taints[taint] ?? "", effect: taint.effect).description
  }

  /// The label and taint names in the format of the node annotation, without their values.
  var names: Set<String> {
    Set(labels.keys.map { "label/\($0)" } + taints.keys.map(\.name))
  }
}

/// The labels and taints of a node in the cluster, limited to those that helix-infra manages.
struct LiveLabelsAndTaints: Sendable, Hashable {
  /// The annotation that lists the labels and taints that helix-infra has set.
  static let annotation = "helix.infra/marks"

  /// The labels and taints that are declared or were set by an earlier run; all others are unmanaged.
  var managedEntries: LabelsAndTaints
  var recordedNames: Set<String>

  /// Returns a fact that reads the managed labels and taints of the given nodes.
  ///
  /// The value is nil if the API does not respond.
  static func fact(_ wanted: [String: LabelsAndTaints]) -> Fact<[String: LiveLabelsAndTaints]?> {
    Fact<[String: LiveLabelsAndTaints]?>(
      "k3s-node-marks", command: Script(template), batchScript: NodeQuery.program,
      parse: { (answer) throws(Diagnostic) in try parse(answer, wanted) },
      summary: { $0.map(summary) ?? "no response" })
  }

  private static let template =
    #"{range .items[*]}node{"\t"}{.metadata.name}{"\t"}{.metadata.annotations.helix\.infra/marks}"#
    + #"{"\t"}{.metadata.labels}{"\t"}{.spec.taints}{"\n"}{end}"#

  private static func parse(
    _ answer: FactAnswer, _ wanted: [String: LabelsAndTaints]
  ) throws(Diagnostic) -> [String: LiveLabelsAndTaints]? {
    var nodes: [String: LiveLabelsAndTaints] = [:]
    var statusLine: Substring?
    for line in answer.output.split(separator: "\n") {
      let cells = line.split(separator: "\t", omittingEmptySubsequences: false)
      guard cells.count == 5, cells[0] == "node" else {
        statusLine = line
        continue
      }
      let name = String(cells[1])
      guard let wanted = wanted[name] else { continue }
      let remembered = Set(cells[2].split(separator: ",").map(String.init))
      nodes[name] = LiveLabelsAndTaints(
        managedEntries: try managedEntries(
          labels: cells[3], taints: cells[4], of: wanted.names.union(remembered)),
        recordedNames: remembered)
    }
    switch statusLine {
    case "answered": return nodes
    case "silent": return nil
    default:
      throw Diagnostic("cannot read the node list", reason: "the host's output is incomplete")
    }
  }

  private static func managedEntries(
    labels: Substring, taints: Substring, of names: Set<String>
  ) throws(Diagnostic) -> LabelsAndTaints {
    var marks = LabelsAndTaints()
    marks.labels = stringFields(try json(labels)).filter { names.contains("label/\($0.key)") }
    for taint in (try json(taints)?.list ?? []).compactMap({ NodeTaint($0) }) {
      let name = LabelsAndTaints.TaintKey(key: taint.key, effect: taint.effect)
      if names.contains("taint/\(name)") { marks.taints[name] = taint.value }
    }
    return marks
  }

  private static func summary(_ nodes: [String: LiveLabelsAndTaints]) -> String {
    let descriptions = nodes.sorted { $0.key < $1.key }.map { name, live in
      let labels = live.managedEntries.labels.sorted { $0.key < $1.key }.map {
        "\($0.key)=\($0.value)"
      }
      let taints = live.managedEntries.taints.sorted { $0.key < $1.key }.map {
        "\($0.key)=\($0.value)"
      }
      return "\(name) \((labels + taints + live.recordedNames.sorted()).joined(separator: " "))"
    }
    let text = descriptions.joined(separator: ", ")
    return text.utf8.count > 400 ? "\(nodes.count) nodes, \(shortDigest(text))" : text
  }
}
