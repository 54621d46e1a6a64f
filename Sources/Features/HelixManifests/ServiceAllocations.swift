import HelixModel
import HelixPlan
import HelixSpec

/// The addresses and node ports that the API server allocates for a Service.
///
/// A dry run allocates nothing and returns placeholder values, such as the node port 32769.
enum ServiceAllocations {
  /// Replaces placeholder values in the changes with "(known after apply)".
  ///
  /// A value is a placeholder if it appears in neither the manifest nor the live object.
  static func maskingPlaceholders(
    _ fields: [FieldChange], of manifest: ManifestObject, live: Mapping
  ) -> [FieldChange] {
    guard manifest.group.isEmpty, manifest.kind == "Service" else { return fields }
    let known = Set(allocatedValues(in: manifest.body) + allocatedValues(in: live))
    return fields.map { field in
      guard allocatedFieldNames.contains(where: { field.name.hasSuffix(".\($0)") }),
        field.name.hasPrefix("spec."),
        let after = field.after,
        !words(of: after.filter { !"[],".contains($0) }).allSatisfy(known.contains)
      else { return field }
      return FieldChange(field.name, before: field.before, after: "(known after apply)")
    }
  }

  private static let allocatedFieldNames = [
    "clusterIP", "clusterIPs", "healthCheckNodePort", "nodePort",
  ]

  private static func allocatedValues(in service: Mapping) -> [String] {
    guard let spec = service["spec"]?.mapping else { return [] }
    let parents = [spec] + (spec["ports"]?.list ?? []).compactMap(\.mapping)
    let nodes = parents.flatMap { parent in allocatedFieldNames.compactMap { parent[$0] } }
    return nodes.flatMap { $0.list ?? [$0] }.compactMap(\.scalarText)
  }
}
