import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The Helm releases whose newest revision is not deployed.
///
/// A plan needs them, because a chart's complete Job does not prove that helm succeeded; see `ChartRollout`.
struct UndeployedReleases: Sendable {
  private let lines: FactLines

  /// The summary is constant, so that the release of another controller does not make a saved plan stale.
  static let fact = Fact<UndeployedReleases>(
    "helm-releases",
    command: renderScript(
      PackageResources.undeployed_releases_fact_sh, using: [.kubectl, .helmReleases]),
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard lines.has("whole") else { throw LiveObject.incompleteResponseError }
      return UndeployedReleases(lines: lines)
    }, summary: { _ in "Helm releases" })

  /// Returns the status of a HelmChart's release, or nil if it is deployed.
  ///
  /// A chart without a Job was handed over, and its release belongs to the new manager.
  func status(of chart: ManifestObject) -> String? {
    let job: String = "\(chart.namespace ?? "default")/\(ChartRollout.jobName(of: chart))"
    guard lines.all("job").contains(job), let target = ChartRollout.targetNamespace(of: chart)
    else { return nil }
    return FactLines(lines.all("release").joined(separator: "\n"))["\(target)/\(chart.name)"]
  }
}
