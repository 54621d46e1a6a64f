import HelixModel
import HelixPlan
import HelixSpec

/// Finds the claims that Kubernetes deletes when a StatefulSet with `whenScaled: Delete` loses replicas.
///
/// Source: kubernetes.io/docs/concepts/workloads/controllers/statefulset/#persistentvolumeclaim-retention.
enum StatefulSetScaleDown {
  /// Returns the losses of an update from `live` to `after`; a claim is named `TEMPLATE-STATEFULSET-ORDINAL`.
  static func losses(of manifest: ManifestObject, from live: Mapping, to after: Mapping)
    -> [DataLoss]
  {
    guard manifest.group == "apps", manifest.kind == "StatefulSet",
      let old = live["spec"]?.mapping, let new = after["spec"]?.mapping,
      new["persistentVolumeClaimRetentionPolicy"]?.mapping?["whenScaled"]?.text == "Delete"
    else { return [] }
    let templates: [String] = (old["volumeClaimTemplates"]?.list ?? []).compactMap {
      $0.mapping?["metadata"]?.mapping?["name"]?.text
    }
    let (namespace, kept) = (manifest.namespace ?? "default", ordinals(in: new))
    return ordinals(in: old).filter { !kept.contains($0) }.flatMap { (ordinal: Int) -> [DataLoss] in
      templates.map {
        DataLoss(of: "claim \(namespace)/\($0)-\(manifest.name)-\(ordinal)", .deleted)
      }
    }
  }

  private static func ordinals(in spec: Mapping) -> Range<Int> {
    let start: Int = spec["ordinals"]?.mapping?["start"]?.scalarText.flatMap { Int($0) } ?? 0
    let replicas: Int = spec["replicas"]?.scalarText.flatMap { Int($0) } ?? 1
    return start..<start + max(0, replicas)
  }
}
