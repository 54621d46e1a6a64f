import HelixModel
import HelixSpec

/// The order in which each Flux object follows its source and the objects in its `dependsOn`.
///
/// A wait occupies a parallelism slot, so an object that was applied before them could prevent their creation.
struct FluxOrder {
  /// All objects in their original order, except that each precedes the first one that refers to it.
  private(set) var objects: [ManifestObject] = []
  private(set) var prerequisites: [ResourceAddress: [ResourceAddress]] = [:]
  private var fluxObjectsByTitle: [String: ManifestObject] = [:]
  private var visited: Set<ResourceAddress> = []

  init(_ all: [ManifestObject]) {
    for object in all where Self.isFlux(object) { fluxObjectsByTitle[object.title] = object }
    for object in all {
      if Self.isFlux(object) { add(object) } else { objects.append(object) }
    }
  }

  private mutating func add(_ object: ManifestObject) {
    let address = ClusterObject.address(of: object)
    guard visited.insert(address).inserted else { return }
    let referenced = Self.referencedTitles(of: object).compactMap { fluxObjectsByTitle[$0] }
    for other in referenced { add(other) }
    // Omit a reference that closes a cycle. Flux reports it in the object's status.
    let earlier = referenced.map(ClusterObject.address).filter { prerequisites[$0] != nil }
    prerequisites[address] = earlier
    objects.append(object)
  }

  private static func isFlux(_ object: ManifestObject) -> Bool {
    object.group.hasSuffix(".toolkit.fluxcd.io")
  }

  /// Returns the titles of the objects that the spec refers to.
  ///
  /// Sources: fluxcd/kustomize-controller api/v1, fluxcd/helm-controller api/v2, fluxcd/source-controller api/v1.
  private static func referencedTitles(of object: ManifestObject) -> [String] {
    guard let spec = object.body["spec"]?.mapping else { return [] }
    let chart = spec["chart"]?.mapping?["spec"]?.mapping
    let included: [YAMLNode?] = (spec["include"]?.list ?? []).map { $0.mapping?["repository"] }
    let sources: [YAMLNode?] =
      [spec["sourceRef"], spec["chartRef"], chart?["sourceRef"]] + included
    let references: [YAMLNode] = sources.compactMap(\.self) + (spec["dependsOn"]?.list ?? [])
    return references.compactMap(\.mapping).map { reference in
      var target = object
      target.kind = reference["kind"]?.text ?? object.kind
      target.namespace = reference["namespace"]?.text ?? object.namespace
      target.name = reference["name"]?.text ?? ""
      return target.title
    }
  }
}
