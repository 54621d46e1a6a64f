import HelixKubernetes
import HelixModel
import HelixSpec

/// Normalizes a HelmChart's spec to match the form stored by k3s's helm-controller.
///
/// The controller rewrites each new chart from its Go type, which drops empty fields and reformats `timeout` as a Go
/// duration. If this changed `timeout`, the controller would own the field and every later apply would conflict
/// (k3s-io/helm-controller: `shouldManage` in pkg/controllers/chart/chart.go, and pkg/apis/helm.cattle.io/v1/types.go).
enum HelmChartSpec {
  static func isHelmChart(_ manifest: ManifestObject) -> Bool {
    manifest.group == "helm.cattle.io" && manifest.kind == "HelmChart"
  }

  /// Returns an error if the chart's `timeout` is not a Go duration.
  ///
  /// The API accepts any text, but one invalid duration prevents the controller from decoding its list of charts.
  static func invalidTimeoutError(in manifest: ManifestObject) -> Diagnostic? {
    guard isHelmChart(manifest), let node = manifest.body["spec"]?.mapping?["timeout"],
      let text = node.text,
      text.wholeMatch(of: #/[-+]?(?:0|(?:(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[nuµμm]?s|m|h))*)/#) == nil
    else { return nil }
    return Diagnostic(
      "invalid timeout \"\(text)\" in \(manifest.title)",
      reason: "an invalid duration stops helm-controller from processing any chart",
      remedy: "use the units h, m and s, for example 10m", at: .source(node.location))
  }

  static func normalized(_ body: Mapping) -> Mapping {
    var body = body
    for entry in body["spec"]?.mapping?.entries ?? [] {
      if entry.value.value == .bool(false) || entry.value.value == .text("") {
        body = body.replacing(["spec", entry.key], with: nil)
      } else if entry.key == "timeout", let seconds = entry.value.text.flatMap(secondsOfDuration) {
        let timeout = YAMLNode(.text(goDuration(seconds)), at: entry.value.location)
        body = body.replacing(["spec", entry.key], with: timeout)
      }
    }
    return body
  }

  private static func goDuration(_ seconds: Int) -> String {
    (seconds >= 3600 ? "\(seconds / 3600)h" : "") + (seconds >= 60 ? "\(seconds / 60 % 60)m" : "")
      + "\(seconds % 60)s"
  }
}
