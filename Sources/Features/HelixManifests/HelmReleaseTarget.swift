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

  /// The volumes, with a summary that makes a saved plan stale when those of a release or a storage provider change.
  static let volumesFact = Fact<ClusterVolumes?>(
    "release-volumes", command: ClusterVolumes.fact.request.program,
    parse: ClusterVolumes.fact.parse,
    summary: { $0?.entries.compactMap(summary).joined(separator: "\n") ?? "unknown" })

  private static func summary(of entry: ClusterVolumes.Entry) -> String? {
    var owner: String? = entry.owners.usingRelease ?? entry.owners.fluxHelmRelease?.name
    if owner == nil, case .replicated(let product) = entry.storage { owner = product }
    return owner.map { "\(entry.title) of \($0), reclaim policy \(entry.volume.reclaimPolicy)" }
  }

  /// Adds the reinstallation and the claims that it affects, unless Flux upgrades the release in place.
  func addReinstallation(
    to change: inout ResourceChange, from live: Mapping, to after: Mapping,
    _ facts: inout FactReader, on host: HostName
  ) throws(Diagnostic) {
    let (old, new) = (live["spec"]?.mapping ?? Mapping(), after["spec"]?.mapping ?? Mapping())
    let strategy: String? = new["upgrade"]?.mapping?["chartNameChangeStrategy"]?.text
    let effect: String
    if names(in: old) != names(in: new) {
      effect = "uninstalls and reinstalls the release of \(manifest.title)"
    } else if chart(in: old) != chart(in: new), strategy != "InPlaceUpdate" {
      // Flux compares the names in Chart.yaml, which a path or a reference does not reveal.
      effect = "uninstalls the release of \(manifest.title) first if the chart has another name"
    } else {
      return
    }
    let volumes: ClusterVolumes? = try facts.read(Self.volumesFact, on: host)
    let losses: PruningLosses? = volumes.map { self.losses(of: names(in: old).release, $0) }
    change.disruption = ([effect] + (losses?.volumeEffects ?? ["can delete its volumes"]))
      .joined(separator: "; ")
    change.losses = losses?.dataLosses ?? [.unlistedVolumes]
  }

  private func losses(of release: ObjectName, _ volumes: ClusterVolumes) -> PruningLosses {
    var losses = PruningLosses(of: manifest, volumes)
    let named: Set<ClusterVolumes.Entry> = Set(losses.volumes.map(\.entry))
    for entry in volumes.entries where !named.contains(entry) && !entry.volume.isReleased {
      guard entry.owners.usingRelease == release.name,
        entry.volume.claim.namespace == release.namespace
      else { continue }
      let cause: PruningLosses.Cause =
        entry.owners.helmRelease == nil ? .claimMayBeStranded : .claimMayBeDeleted
      losses.volumes.append(PruningLosses.Volume(entry: entry, cause: cause))
    }
    return losses
  }

  private func names(in spec: Mapping) -> (release: ObjectName, storageNamespace: String) {
    let namespace: String = manifest.namespace ?? "default"
    let target: String? = spec["targetNamespace"]?.text
    let defaultName: String = target.map { "\($0)-\(manifest.name)" } ?? manifest.name
    return (
      ObjectName(namespace: target ?? namespace, name: spec["releaseName"]?.text ?? defaultName),
      spec["storageNamespace"]?.text ?? namespace
    )
  }

  private func chart(in spec: Mapping) -> String? {
    spec["chart"]?.mapping?["spec"]?.mapping?["chart"]?.text
      ?? spec["chartRef"]?.mapping?["name"]?.text
  }
}
