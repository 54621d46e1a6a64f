import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The identity of a Flux HelmRelease's release, which Flux uninstalls when that identity changes.
///
/// Source: fluxcd/helm-controller internal/action/verify.go, `ReleaseTargetChanged`; defaults from api/v2.
struct HelmReleaseTarget {
  private let manifest: ManifestObject

  /// Returns nil for other kinds.
  init?(of manifest: ManifestObject) {
    guard manifest.group == "helm.toolkit.fluxcd.io", manifest.kind == "HelmRelease" else {
      return nil
    }
    self.manifest = manifest
  }

  /// The fact that `disruption` reads.
  var request: FactRequest { ClusterVolumes.fact.request }

  /// Describes the reinstallation and the claims that it affects; nil if Flux upgrades the release in place.
  func disruption(
    from live: Mapping, to after: Mapping, _ facts: inout FactReader, on host: HostName
  ) throws(Diagnostic) -> String? {
    let (old, new) = (live["spec"]?.mapping ?? Mapping(), after["spec"]?.mapping ?? Mapping())
    let strategy: String? = new["upgrade"]?.mapping?["chartNameChangeStrategy"]?.text
    let effect: String
    if names(in: old) != names(in: new) {
      effect = "uninstalls and reinstalls the release of \(manifest.title)"
    } else if chart(in: old) != chart(in: new), strategy != "InPlaceUpdate" {
      // Flux compares the names in Chart.yaml, which a path or a reference does not reveal.
      effect = "uninstalls the release of \(manifest.title) first if the chart has another name"
    } else {
      return nil
    }
    let losses: [String]? = try facts.read(ClusterVolumes.fact, on: host).map {
      PruningLosses(of: manifest, $0).volumeEffects
    }
    return ([effect] + (losses ?? ["can delete its volumes"])).joined(separator: "; ")
  }

  /// Returns the effective release name, target namespace and storage namespace.
  private func names(in spec: Mapping) -> [String] {
    let namespace: String = manifest.namespace ?? "default"
    let target: String? = spec["targetNamespace"]?.text
    let defaultName: String = target.map { "\($0)-\(manifest.name)" } ?? manifest.name
    return [
      spec["releaseName"]?.text ?? defaultName, target ?? namespace,
      spec["storageNamespace"]?.text ?? namespace,
    ]
  }

  private func chart(in spec: Mapping) -> String? {
    spec["chart"]?.mapping?["spec"]?.mapping?["chart"]?.text
      ?? spec["chartRef"]?.mapping?["name"]?.text
  }
}
