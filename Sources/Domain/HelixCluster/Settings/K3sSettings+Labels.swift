import HelixModel
import HelixSpec

/// Converts the declared labels and taints to the form that k3s accepts in its config.
extension K3sSettings {
  /// The settings with comma-separated labels and taints split into separate items.
  ///
  /// k3s parses each item as a single label or taint (pkg/daemons/agent/agent.go). At every start, it also delays the
  /// pod network until the API accepts the labels (pkg/agent/run.go, `updateMutableLabels`).
  package var withSplitLabelsAndTaints: K3sSettings {
    var settings = self
    for key in ["node-label", "node-taint"] {
      if let value = self[key], value.items != value.texts { settings[key] = .list(value.items) }
    }
    return settings
  }

  /// The settings without custom role labels, which only `K3sLabelsAndTaints` can set.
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
