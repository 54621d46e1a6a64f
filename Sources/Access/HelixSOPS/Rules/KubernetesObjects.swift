/// Distinguishes the values of Secrets from the `data` keys of other Kubernetes objects.
///
/// A rule that names `data`, as in https://fluxcd.io/flux/guides/mozilla-sops/, is meant for Secrets.
struct KubernetesObjects {
  /// The `kind` of each mapping that has one, by document and path.
  private var kinds: [Int: [[PathStep]: String]] = [:]

  init(_ items: [SOPSItem]) {
    for item in items {
      let place = item.path
      guard place.last == .key("kind"), case .text(let kind) = item.value else { continue }
      kinds[item.document, default: [:]][Array(place.dropLast())] = String(
        decoding: kind, as: UTF8.self)
    }
  }

  /// Returns the kind of the item's document.
  func kind(of item: SOPSItem) -> String? { kinds[item.document]?[[]] }

  /// Whether the item is a value of a Secret, which may be nested in a List or in the values of a chart.
  func isSecretValue(_ item: SOPSItem) -> Bool {
    let place = item.path
    return place.indices.contains { index in
      let owner = Array(place[..<index])
      guard [.key("data"), .key("stringData")].contains(place[index]),
        kinds[item.document]?[owner] == "Secret"
      else { return false }
      // The `data` of a generate rule is the whole object (Kyverno api/kyverno/v1/common_types.go, `RawData`).
      guard isInPolicy(item), owner.last == .key("generate"),
        case .key(let field)? = place.dropFirst(index + 1).first
      else { return true }
      return !["apiVersion", "kind", "metadata", "type", "immutable"].contains(field)
    }
  }

  private func isInPolicy(_ item: SOPSItem) -> Bool {
    ["ClusterPolicy", "Policy"].contains(kind(of: item))
  }

  /// Returns the Secret field names that are not sensitive in a document of this kind.
  static func ordinaryKeys(of kind: String) -> [String] {
    switch kind {
    case "CustomResourceDefinition": ["data", "stringData"]
    // The templates of Secrets for sops-secrets-operator have no kind of their own.
    case "SopsSecret": []
    default: ["data"]
    }
  }
}
