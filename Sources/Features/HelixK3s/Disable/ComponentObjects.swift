import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan

/// The objects that k3s deletes when a server starts with a new entry of `disable`.
struct ComponentObjects: Sendable {
  /// A CRD, whose deletion also deletes all objects of its type.
  struct CustomType: Sendable {
    let name: String
    let objectCount: Int
  }

  /// Whether the server has a manifest that the entry selects.
  let hasManifest: Bool
  /// Whether the API has no Addon for such a manifest.
  let lacksAddon: Bool
  /// Whether the API has answered; otherwise the lists are empty.
  let isComplete: Bool
  /// The objects of the manifests, as `KIND NAMESPACE/NAME`.
  let objects: [String]
  let claims: [String]
  let deletedTypes: [CustomType]
  /// The CRDs that are annotated with `helm.sh/resource-policy: keep`.
  ///
  /// Helm reads the policy from the release, so an annotation that a user has added does not protect a CRD (helm
  /// pkg/action/resource_policy.go, `filterManifestsToKeep`).
  let keptTypes: [CustomType]

  init(_ output: String) {
    let lines = FactLines(output)
    hasManifest = lines.has("manifest")
    lacksAddon = lines.has("no-addon")
    isComplete = lines.has("complete")
    objects = lines.all("object").sorted()
    claims = lines.all("claim").sorted()
    let rows: [[String]] = lines.all("crd").sorted().map { words(of: $0) }
    func types(_ policy: String) -> [CustomType] {
      rows.filter { $0.count == 3 && $0[2] == policy }.map {
        CustomType(name: $0[0], objectCount: Int($0[1]) ?? 0)
      }
    }
    deletedTypes = types("delete")
    keptTypes = types("keep")
  }

  static func fact(of component: String) -> Fact<ComponentObjects> {
    Fact<ComponentObjects>(
      "k3s-component:\(component)",
      command: .componentObjectsFact(componentManifests: manifests(of: component)),
      parse: { ComponentObjects($0.output) }, summary: { $0.summary })
  }

  /// Returns the library that defines `helix_component_manifests`.
  static func manifests(of component: String) -> ScriptLibrary {
    ScriptLibrary(.componentManifests(component: component))
  }

  private var summary: String {
    guard isComplete else { return "unknown" }
    let types: [String] = (deletedTypes + keptTypes).map { "\($0.objectCount) \($0.name)" }
    return (objects + claims + types).joined(separator: "\n")
  }
}

extension [ComponentObjects.CustomType] {
  var objectCount: Int { map(\.objectCount).reduce(0, +) }
}
