import HelixModel

/// Distinguishes the values in Kubernetes Secrets from the values under `data` in other Kubernetes objects.
///
/// A selection rule that matches `data` is assumed to target only Secrets. For an example, see
/// https://fluxcd.io/flux/guides/mozilla-sops/.
struct KubernetesSecretDetector {
  /// The value of every `kind` field, indexed by document and by the path of the enclosing mapping.
  private var kinds: [Int: [[PathStep]: String]] = [:]

  /// The documents that have a top-level `apiVersion`.
  private var versionedDocuments: Set<Int> = []

  init(_ items: [SOPSItem]) {
    for item in items {
      let place = item.path
      if place == [.key("apiVersion")] { versionedDocuments.insert(item.document) }
      guard place.last == .key("kind"), case .text(let kind) = item.value else { continue }
      let name = String(decoding: kind, as: UTF8.self)
      kinds[item.document, default: [:]][Array(place.dropLast())] =
        resemblesSecretKind(name) ? "Secret" : name
    }
  }

  /// Returns the kind of the item's document.
  func kind(of item: SOPSItem) -> String? { kinds[item.document]?[[]] }

  /// Whether the item's document is a Kubernetes object, rather than variables.
  func isInManifest(_ item: SOPSItem) -> Bool {
    kind(of: item) != nil && versionedDocuments.contains(item.document)
  }

  /// Whether the item is a data value of a Secret.
  ///
  /// The Secret may be nested in a List or in Helm chart values.
  func isSecretValue(_ item: SOPSItem) -> Bool {
    let place = item.path
    return place.indices.contains { index in
      let owner = Array(place[..<index])
      guard [.key("data"), .key("stringData")].contains(place[index]),
        kinds[item.document]?[owner] == "Secret"
      else { return false }
      // In a Kyverno `generate` rule, `data` holds the entire generated object, so exclude the non-secret fields. See
      // `RawData` in Kyverno's api/kyverno/v1/common_types.go.
      guard isInKyvernoPolicy(item), owner.last == .key("generate"),
        case .key(let field)? = place.dropFirst(index + 1).first
      else { return true }
      return !["apiVersion", "kind", "metadata", "type", "immutable"].contains(field)
    }
  }

  private func isInKyvernoPolicy(_ item: SOPSItem) -> Bool {
    ["ClusterPolicy", "Policy"].contains(kind(of: item))
  }

  /// Returns which of the keys `data` and `stringData` hold no secrets in an object of this kind.
  static func nonSensitiveKeys(of kind: String) -> [String] {
    switch kind {
    case "CustomResourceDefinition": ["data", "stringData"]
    // Both keys are sensitive in a SopsSecret (sops-secrets-operator). Its Secret templates have no `kind` field.
    case "SopsSecret": []
    default: ["data"]
    }
  }
}
