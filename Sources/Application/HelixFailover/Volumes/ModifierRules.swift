import HelixKubernetes
import HelixModel

/// Builds Velero's resource modifiers (vmware-tanzu/velero internal/resourcemodifiers).
protocol ModifierRules {}

extension ModifierRules {
  func configMap(_ name: ObjectName, _ rules: [ManifestValue]) -> ManifestValue {
    let document: ManifestValue = ["version": "v1", "resourceModifierRules": .list(rules)]
    return [
      "apiVersion": "v1", "kind": "ConfigMap",
      "metadata": [
        "name": .text(name.name), "namespace": .text(name.namespace),
        "labels": [VeleroRestore.label: "modifiers"],
      ],
      "data": ["modifiers.yaml": .text(document.json)],
    ]
  }

  /// Returns a rule for the objects whose names match a regular expression, and that have a label.
  func rule(
    _ resource: String, in namespace: String, matching pattern: String? = nil,
    labelled label: String? = nil, _ patches: [ManifestValue]
  ) -> ManifestValue {
    let selector = label.map { key -> ManifestValue in
      ["matchExpressions": [["key": .text(key), "operator": "Exists"]]]
    }
    return [
      "conditions": [
        "groupResource": .text(resource), "namespaces": [.text(namespace)],
        "resourceNameRegex": pattern.map(ManifestValue.text) ?? .absent,
        "labelSelector": selector ?? .absent,
      ],
      "patches": .list(patches),
    ]
  }

  /// Escapes an object's name for a regular expression.
  func literal(_ name: String) -> String { name.replacing(".", with: "[.]") }

  /// The patches with which a pod never runs, and Velero restores none of its volumes.
  ///
  /// All such pods get one name: Velero creates the first in each namespace, and skips the rest as existing.
  var skipping: [ManifestValue] {
    [
      set("/metadata/name", "helix-restore-skipped"), set("/metadata/annotations", [:]),
      set("/metadata/finalizers", []), set("/spec/ephemeralContainers", []),
      set("/spec/schedulingGates", [["name": .text(VeleroRestore.label)]]),
    ]
  }

  /// Velero takes each value as a string that contains JSON (internal/resourcemodifiers/json_patch.go).
  func set(_ path: String, _ value: ManifestValue) -> ManifestValue {
    ["operation": "add", "path": .text(path), "value": .text(value.json)]
  }

  func copy(_ source: String, to path: String) -> ManifestValue {
    ["operation": "copy", "from": .text(source), "path": .text(path)]
  }
}
