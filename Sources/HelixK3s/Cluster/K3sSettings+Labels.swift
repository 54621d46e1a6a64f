import HelixModel
import HelixSpec

/// Converts the declared labels and taints to the form that k3s accepts in its config.
extension K3sSettings {
  /// The settings with one label or taint per item.
  ///
  /// At every start, k3s reads an item as one label, and starts no pod network until the API has accepted it
  /// (pkg/agent/run.go, `updateMutableLabels`). It parses an item as one taint (pkg/daemons/agent/agent.go).
  var withSplitLabelsAndTaints: K3sSettings {
    var settings = self
    for key in ["node-label", "node-taint"] {
      if let value = self[key], value.items != value.texts { settings[key] = .list(value.items) }
    }
    return settings
  }

  /// The settings without the labels that only `K3sLabelsAndTaints` can set.
  var withoutRoleLabels: K3sSettings {
    guard let labels = self["node-label"]?.items, labels.contains(where: RoleLabel.isCustom) else {
      return self
    }
    let others = labels.filter { !RoleLabel.isCustom($0) }
    var settings = self
    settings["node-label"] = others.isEmpty ? nil : .list(others)
    return settings
  }
}

extension EffectiveSettings {
  /// Returns the warning for an item with several labels that stays on the host, because helix-infra did not write it.
  func unsplitLabelWarning(on node: K3sNode) -> Diagnostic? {
    all["node-label"]?.texts.first { $0.contains(",") }.map { item in
      Diagnostic(
        "node-label \"\(item)\" on \(node.host) has a comma",
        reason: "k3s reads it as one invalid label, and starts no pod network at its next start",
        remedy:
          "write one label per item in the unit, \(K3sPaths.config) and \(K3sPaths.configDirectory) on that host",
        at: node.place, severity: .warning)
    }
  }
}
