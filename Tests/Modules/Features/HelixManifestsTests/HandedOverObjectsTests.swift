import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

/// Covers objects that a phase creates once and then hands over to another manager.
@Suite("objects handed over to other managers")
struct HandedOverObjectsTests {
  private static let chartAddress = "cluster/object:helmchart.helm.cattle.io/kube-system/cilium"
  private static let chartEntryKey = "helmchart.helm.cattle.io__kube-system__cilium"
  private static let managedByFlux = liveChartJSON("kustomize-controller", version: "2.0.0")
  private static let managedByHelix = liveChartJSON("helix-infra", version: "2.0.0")

  private static func liveChartJSON(_ manager: String, version: String) -> String {
    #"{"apiVersion":"helm.cattle.io/v1","kind":"HelmChart","metadata":{"name":"cilium","#
      + #""namespace":"kube-system","managedFields":[{"manager":"\#(manager)","operation":"Apply","#
      + #""fieldsV1":{"f:spec":{"f:version":{}}}}]},"spec":{"version":"\#(version)"}}"#
  }

  /// Plans the chart with the given fact outputs, and returns each change's reason by address.
  private func reasons(
    object: String, phases: String = "", applied: String = "", phase: [[String]],
    isListed: Bool = true, releases: String = ""
  ) throws -> [String: String] {
    var cluster = try K3sCaseCluster("server master-1 server")
    let metadata = "\"metadata\":{\"name\":\"cilium\",\"namespace\":\"kube-system\"}"
    let body = try JSONReader.read(
      "{\"apiVersion\":\"helm.cattle.io/v1\",\"kind\":\"HelmChart\",\(metadata),\"spec\":{\"version\":\"1.0.0\"}}"
    )
    cluster.objects =
      isListed
      ? [
        ManifestObject(
          apiVersion: "helm.cattle.io/v1", kind: "HelmChart", namespace: "kube-system",
          name: "cilium", body: try #require(body.mapping), location: cluster.placeholderLocation)
      ] : []
    cluster.phases = phase
    let observation = try cluster.observation { _, fact in
      switch "\(fact)" {
      case "phases": "\(phases)whole\n"
      case "applied-objects": "\(applied)whole\n"
      case "object": "\(object)\nwhole\n"
      case "helm-releases": "\(releases)whole\n"
      default: nil
      }
    }
    return Dictionary(
      try planCluster(cluster, observation).changes.map { ("\($0.address)", $0.reason) },
      uniquingKeysWith: { first, _ in first })
  }

  @Test(
    "does not compare an object with its manifest after another manager takes ownership",
    arguments: [
      // An earlier run handed the chart over. The handover stays in effect after the phases are removed.
      ("same", "left \(chartEntryKey)\n", [[String]]()),
      ("live\n\(managedByFlux)\nafter\n\(managedByHelix)", "", [["network", "1", "once"]]),
      (
        "live\n\(managedByFlux)\nrefused\nApply failed with 1 conflict", "",
        [["network", "1", "once"]]
      ),
    ])
  func skipsComparison(object: String, phases: String, phase: [[String]]) throws {
    let reasons = try reasons(object: object, phases: phases, phase: phase)
    #expect(reasons[Self.chartAddress] == "object was handed over to another manager")
  }

  @Test(
    "does not create a chart whose release another manager has deployed",
    arguments: [
      ("release kube-system/cilium deployed\n", true),
      ("release kube-system/cilium failed\nrelease kube-system/cilium deployed\n", true),
      ("release kube-system/cilium failed\n", false), ("release other/cilium deployed\n", false),
    ])
  func installedRelease(releases: String, isHandedOver: Bool) throws {
    let reasons = try reasons(
      object: "absent", phase: [["network", "1", "once"]], releases: releases)
    let reason = try #require(reasons[Self.chartAddress])
    #expect((reason == "object was handed over to another manager") == isHandedOver)
  }

  @Test("keeps managing a chart after helix-infra failed to install it")
  func failedInstall() throws {
    let reasons = try reasons(
      object:
        "live\n\(Self.managedByHelix)\nafter\n\(Self.liveChartJSON("helix-infra", version: "1.0.0"))",
      phase: [["network", "1", "once"]], releases: "release kube-system/cilium deployed\n")
    #expect(reasons[Self.chartAddress] == "object differs from the manifest")
  }

  @Test("an object added to a completed apply-once phase is created, then left to other managers")
  func addedToReadyPhase() throws {
    let reasons = try reasons(
      object: "absent", phases: "ready network\n", phase: [["network", "1", "once"]])
    #expect(
      reasons["cluster/phase:network"]
        == "later phases wait until this phase is ready; its objects are then handed over to other managers"
    )
  }

  @Test(
    "an object handed over to another manager is not pruned when its manifest is removed"
  )
  func doesNotPruneHandedOverObject() throws {
    let applied =
      "entry \(Self.chartEntryKey) helm.cattle.io/v1 HelmChart kube-system cilium\nstale \(Self.chartEntryKey) ours\n"
    let kept = try reasons(
      object: "same", phases: "left \(Self.chartEntryKey)\n", applied: applied, phase: [],
      isListed: false)
    #expect(kept[Self.chartAddress] == nil)
    let deleted = try reasons(object: "same", applied: applied, phase: [], isListed: false)
    #expect(deleted[Self.chartAddress]?.hasPrefix("object was removed from the manifests") == true)
  }
}
