import HelixModel
import HelixSpec

/// Converts the declared labels and taints to the form that k3s accepts in its config.
extension K3sSettings {
  /// The settings with one label or taint per item.
  ///
  /// At every start, k3s reads an item as one label, and starts no pod network until the API has accepted it
  /// (pkg/agent/run.go, `updateMutableLabels`). It parses an item as one taint (pkg/daemons/agent/agent.go).
  package var withSplitLabelsAndTaints: K3sSettings {
    var settings = self
    for key in ["node-label", "node-taint"] {
      if let value = self[key], value.items != value.texts { settings[key] = .list(value.items) }
    }
    return settings
  }

  /// The settings without the labels that only `K3sLabelsAndTaints` can set.
  package var withoutRoleLabels: K3sSettings {
    guard let labels = self["node-label"]?.items, labels.contains(where: RoleLabel.isCustom) else {
      return self
    }
    let others = labels.filter { !RoleLabel.isCustom($0) }
    var settings = self
    settings["node-label"] = others.isEmpty ? nil : .list(others)
    return settings
  }
}
