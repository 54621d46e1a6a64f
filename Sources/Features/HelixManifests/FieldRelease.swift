import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The removal of helix-infra as a field manager from objects that a `once` phase has handed over.
///
/// The API keeps a field as long as any manager owns it, so Flux could otherwise never delete one.
/// See docs/design/secrets-and-manifests.md#handover-to-flux.
/// A phase's gate releases its objects. This resource is planned if that was interrupted, or if version 0.1
/// ended the phase.
struct FieldRelease: Resource {
  let record: AppliedObjectsConfigMap

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "handover") }
  var location: SourceLocation? { record.location }
  var requiredFacts: [FactQuery] { record.requiredFacts }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard let (objects, host) = try pendingObjects(&facts) else {
      return .unchanged(reason: "all handed-over objects are released")
    }
    return .change(
      ResourceChange(
        .update, fields: objects.map { FieldChange("released object", after: $0.title) },
        reason: "other managers cannot delete fields that helix-infra still owns; no value changes",
        dependencies: record.api.writeDependencies,
        steps: [
          step(
            "release", "release the fields of handed-over objects", on: host,
            Self.instructions(for: objects), timeout: Self.timeout(for: objects))
        ]))
  }

  /// Returns the objects to release, including those that have left the manifests; nil if there are none.
  func pendingObjects(
    _ facts: inout FactReader
  ) throws(Diagnostic) -> (objects: [ManifestObject], host: HostName)? {
    guard let (applied, host) = try record.readAppliedObjects(&facts) else { return nil }
    let phases = try facts.read(PhaseRecord.fact, on: host)
    let objects = phases.handedOverKeys.subtracting(phases.releasedKeys).sorted()
      .compactMap { applied.entries[$0].flatMap(AppliedObjects.object) }
      .filter { !record.isBootstrapSecret($0) }
    return objects.isEmpty ? nil : (objects, host)
  }

  /// Returns the instructions that release the objects and record the result.
  static func instructions(for objects: [ManifestObject]) -> [Instruction] {
    objects.isEmpty ? [] : objects.map(release) + [PhaseRecord.markReleased(objects)]
  }

  /// Returns the time limit in seconds for a step that releases the objects.
  static func timeout(for objects: [ManifestObject]) -> Int { 120 + 10 * objects.count }

  private static func release(_ object: ManifestObject) -> Instruction {
    let type = object.kind.lowercased() + (object.group.isEmpty ? "" : ".\(object.group)")
    return .run(
      titled: "remove helix-infra as a field manager of \(object.title)",
      renderScript(
        .releaseOwnFields(
          namespace: object.namespace ?? "default", object: "\(type)/\(object.name)",
          kubectl: object.kubectl)))
  }
}
