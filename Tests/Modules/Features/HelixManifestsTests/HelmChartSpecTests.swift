import HelixModel
import HelixPlan
import Testing

@testable import HelixKubernetes
@testable import HelixManifests

@Suite("the spec of a HelmChart")
struct HelmChartSpecTests {
  private func appliedSpec(_ spec: ManifestValue, as apiVersion: String = "helm.cattle.io/v1")
    -> Mapping?
  {
    let chart = ManifestValue.fields([("spec", spec)]).object(
      apiVersion, "HelmChart", "web", in: "kube-system", at: SourceLocation(file: "web.yaml"))
    return ClusterObject.bodyToApply(chart)["spec"]?.mapping
  }

  @Test(
    "normalizes the timeout as helm-controller does",
    arguments: [("10m", "10m0s"), ("300s", "5m0s"), ("1h", "1h0m0s"), ("45s", "45s")])
  func timeout(written: String, stored: String) {
    #expect(appliedSpec(["chart": "web", "timeout": .text(written)])?["timeout"]?.text == stored)
  }

  @Test(
    "does not apply a timeout that helm-controller cannot parse",
    arguments: [("1d", false), ("300", false), ("1h30m", true), ("1.5h", true), ("0", true)])
  func invalidTimeout(text: String, isApplied: Bool) throws {
    let chart = try WaitCase.manifest(
      "helm.cattle.io/v1 HelmChart", spec: #"{"timeout":"\#(text)"}"#)
    let steps = try WaitCase.steps(chart, live: "absent")
    #expect(steps.contains { $0.id.address.kind == ClusterObject.kind } == isApplied)
  }

  @Test("omits the empty fields that helm-controller drops")
  func emptyFields() {
    let spec = appliedSpec([
      "chart": "web", "bootstrap": false, "repo": "", "backOffLimit": .number(0),
    ])
    #expect(spec?.entries.map(\.key) == ["chart", "backOffLimit"])
  }

  @Test("does not change a Flux HelmChart")
  func ignoresFluxHelmChart() {
    let spec = appliedSpec(["suspend": false], as: "source.toolkit.fluxcd.io/v1")
    #expect(spec?.entries.map(\.key) == ["suspend"])
  }
}
