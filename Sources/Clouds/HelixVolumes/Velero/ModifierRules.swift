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

  /// Returns a rule that patches objects, optionally filtered by a name pattern and a label key.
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

  /// Returns the rule that replaces the required node affinity of the DaemonSet pods with a matching name.
  ///
  /// The controller pins each pod to its node, which belongs to the former site, and sets the label that is selected
  /// here (kubernetes pkg/controller/daemon/util, `ReplaceDaemonSetPodNodeNameNodeAffinity` and `CreatePodTemplate`).
  func daemonPodRule(
    in namespace: String, matching pattern: String = ".", affinity: YAMLNode? = nil
  )
    -> ManifestValue
  {
    let selector: ManifestValue = [
      "matchExpressions": [["key": "pod-template-generation", "operator": "Exists"]]
    ]
    return nodeAffinityRule(
      in: namespace, matching: pattern, selector: selector, affinity: affinity)
  }

  /// Returns the rule that replaces the required node affinity of the matching pods.
  func nodeAffinityRule(
    in namespace: String, matching pattern: String, selector: ManifestValue = .absent,
    affinity: YAMLNode?
  ) -> ManifestValue {
    let required = affinity.map(ManifestValue.node) ?? .null
    let patch: ManifestValue = [
      "spec": [
        "affinity": ["nodeAffinity": ["requiredDuringSchedulingIgnoredDuringExecution": required]]
      ]
    ]
    return [
      "conditions": [
        "groupResource": "pods", "namespaces": [.text(namespace)],
        "resourceNameRegex": .text(pattern),
        "labelSelector": selector,
      ],
      "mergePatches": [["patchData": .text(patch.json)]],
    ]
  }

  /// Escapes an object's name for a regular expression.
  func regexEscaped(_ name: String) -> String { name.replacing(".", with: "[.]") }

  /// The patches that prevent a pod from running and its volumes from being restored.
  ///
  /// The patches give all skipped pods the same name. Velero creates the first such pod in each namespace, and skips
  /// the rest because the name already exists.
  var skipPodPatches: [ManifestValue] {
    [
      set("/metadata/name", "helix-restore-skipped"), set("/metadata/annotations", [:]),
      set("/metadata/finalizers", []), set("/spec/ephemeralContainers", []),
      set("/spec/schedulingGates", [["name": .text(VeleroRestore.label)]]),
    ]
  }

  /// Returns a JSON patch operation that sets a value.
  ///
  /// Velero expects the value as a JSON-encoded string (internal/resourcemodifiers/json_patch.go).
  func set(_ path: String, _ value: ManifestValue) -> ManifestValue {
    ["operation": "add", "path": .text(path), "value": .text(value.json)]
  }

  func copy(_ source: String, to path: String) -> ManifestValue {
    ["operation": "copy", "from": .text(source), "path": .text(path)]
  }
}
