@testable import HelixKubernetes
@testable import HelixManifests
import HelixModel
@testable import ResourceTestSupport
import Testing

@Suite("PVCs that are deleted with a pruned object")
struct PruningLossesTests {
  private static let volumes = ListedVolume.answer([
    ListedVolume("shop/plain"),
    ListedVolume(
      "shop/replica", on: nil, [.driver: "driver.longhorn.io", .reclaimPolicy: "Retain"]),
    ListedVolume(
      "shop/pg-1",
      owners: [.versions: "postgresql.cnpg.io/v1", .ownerKinds: "Cluster", .names: "pg"]),
    ListedVolume(
      "shop/chart",
      owners: [.release: "wiki", .kustomizationNamespace: "flux", .kustomizationName: "apps"]),
    ListedVolume("shop/kept", owners: [.release: "wiki", .helmPolicy: "keep"]),
    ListedVolume(
      "shop/set-0",
      owners: [.versions: "apps/v1", .ownerKinds: "StatefulSet", .names: "set", .instance: "wiki"]),
    ListedVolume("shop/unowned-0", owners: [.instance: "wiki"]),
    ListedVolume("shop/flux", owners: [.helmReleaseNamespace: "flux", .helmReleaseName: "blog"]),
    ListedVolume("shop/tenant", owners: [.resourceSetNamespace: "flux", .resourceSetName: "apps"]),
  ])

  @Test(
    "lists the PVCs that are affected when an object is pruned",
    arguments: [
      ("v1 PersistentVolumeClaim shop plain", ["deletes plain"]),
      ("v1 PersistentVolumeClaim blog plain", []),
      ("v1 PersistentVolume - pv-plain", ["can delete plain"]),
      ("postgresql.cnpg.io/v1 Cluster shop pg", ["deletes pg-1"]),
      ("postgresql.cnpg.io/v1 Cluster blog pg", []),
      ("apps/v1 StatefulSet shop set", ["deletes set-0"]),
      ("apps/v1 Deployment shop set", []),
      ("v1 Namespace - longhorn-system", ["can delete replica"]),
      ("v1 ConfigMap a longhorn", []),
      (
        "apiextensions.k8s.io/v1 CustomResourceDefinition - clusters.postgresql.cnpg.io",
        ["can delete pg-1"]
      ),
      ("helm.cattle.io/v1 HelmChart kube-system wiki", ["can delete chart", "can delete set-0"]),
      ("v1 Namespace - charts", ["can delete chart", "can delete set-0"]),
      (
        "apiextensions.k8s.io/v1 CustomResourceDefinition - helmcharts.helm.cattle.io",
        ["can delete chart", "can delete set-0"]
      ),
      ("v1 Namespace - flux", ["can delete chart", "can delete flux", "can delete tenant"]),
      ("helm.toolkit.fluxcd.io/v2 HelmRelease flux blog", ["can delete flux"]),
      ("kustomize.toolkit.fluxcd.io/v1 Kustomization flux apps", ["can delete chart"]),
      ("fluxcd.controlplane.io/v1 ResourceSet flux apps", ["can delete tenant"]),
    ] as [(String, [String])])
  func affectedClaims(object: String, expected: [String]) throws {
    let losses = PruningLosses(
      of: try #require(AppliedObjects.object(object)),
      containing: object.hasSuffix("- charts") ? ["helmchart.helm.cattle.io/wiki"] : [],
      try ClusterVolumes(Self.volumes))
    let effects = losses.volumeEffects.map {
      String($0.prefix { $0 != "(" }.dropLast()).replacing("the data of claim shop/", with: "")
    }
    #expect(effects == expected)
  }

  @Test("the summary for a saved plan stays short with many volumes, and changes with each")
  func manyVolumes() throws {
    let summaries = try [50, 51].map { count in
      var applied = AppliedObjects(entries: [:], stale: ["shop": .ours])
      applied.losses["shop"] = PruningLosses(
        of: try #require(AppliedObjects.object("v1 Namespace - shop")), containing: [],
        try ClusterVolumes(ListedVolume.answer((1...count).map { ListedVolume("shop/v\($0)") })))
      return AppliedObjects.fact(wanted: []).summary(applied)
    }
    #expect(summaries[0] != summaries[1] && summaries[0].count < 100)
  }
}
