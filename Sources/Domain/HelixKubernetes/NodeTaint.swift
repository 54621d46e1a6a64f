package import HelixModel

/// A node taint, read from the Kubernetes API or declared in the k3s config.
package struct NodeTaint: Sendable, Hashable, Comparable {
  package var key: String
  package var value: String
  package var effect: String

  package init(key: String, value: String, effect: String) {
    self.key = key
    self.value = value
    self.effect = effect
  }

  /// Whether Kubernetes adds and removes the taint itself.
  ///
  /// Upgrade jobs need no extra tolerations for these taints: they already tolerate a cordon, and should not run on an
  /// unhealthy node.
  package var isTransient: Bool { key.hasPrefix("node.kubernetes.io/") }

  /// Returns one toleration for each key and effect among the user-defined taints.
  ///
  /// The tolerations match any value, so that they also cover servers with a different taint value.
  package static func tolerations(of taints: [NodeTaint]) -> [ManifestValue] {
    var seen: Set<[String]> = []
    return taints.sorted().filter {
      !$0.isTransient && $0.effect != "PreferNoSchedule"
        && seen.insert([$0.key, $0.effect]).inserted
    }.map { taint in
      ["key": .text(taint.key), "operator": "Exists", "effect": .text(taint.effect)]
    }
  }

  /// Returns whether a toleration matches the taint.
  package func isTolerated(by toleration: YAMLNode) -> Bool {
    guard let fields = toleration.mapping else { return false }
    if let effect = fields["effect"]?.text, !effect.isEmpty, effect != self.effect { return false }
    let key = fields["key"]?.text ?? ""
    if fields["operator"]?.text == "Exists" { return key.isEmpty || key == self.key }
    return key == self.key && (fields["value"]?.scalarText ?? "") == value
  }

  package var description: String { "\(key)\(value.isEmpty ? "" : "=\(value)"):\(effect)" }

  package static func < (left: NodeTaint, right: NodeTaint) -> Bool {
    (left.key, left.effect, left.value) < (right.key, right.effect, right.value)
  }
}

extension NodeTaint {
  /// Parses `key=value:effect`, the format of k3s's `node-taint`.
  package init?(flag: String) {
    guard let colon = flag.lastIndex(of: ":") else { return nil }
    let keyAndValue = flag[..<colon].split(separator: "=", maxSplits: 1).map(String.init)
    guard let key = keyAndValue.first, !key.isEmpty else { return nil }
    self.init(
      key: key, value: keyAndValue.count > 1 ? keyAndValue[1] : "",
      effect: String(flag[flag.index(after: colon)...]))
  }

  package init?(_ node: YAMLNode) {
    guard let fields = node.mapping, let key = fields["key"]?.text,
      let effect = fields["effect"]?.text
    else { return nil }
    self.init(key: key, value: fields["value"]?.text ?? "", effect: effect)
  }
}
