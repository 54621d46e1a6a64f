import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The Helm releases of a cluster.
struct HelmReleases: Sendable {
  private let lines: FactLines

  /// The summary is constant, so that the release of another controller does not make a saved plan stale.
  static let fact = Fact<HelmReleases>(
    "helm-releases",
    command: .helmReleasesFact,
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard lines.has("whole") else { throw LiveObject.incompleteResponseError }
      return HelmReleases(lines: lines)
    }, summary: { _ in "Helm releases" })

  /// Returns whether any revision of a HelmChart's release is deployed.
  func isInstalled(_ chart: ManifestObject) -> Bool { statuses(of: chart).contains("deployed") }

  /// Returns the status of the newest revision of a HelmChart's release, or nil if it is deployed.
  ///
  /// A chart's complete Job does not prove that helm succeeded; see `ChartRollout`. A chart without a Job was handed
  /// over, and its release belongs to the new manager.
  func undeployedStatus(of chart: ManifestObject) -> String? {
    let job: String = "\(chart.namespace ?? "default")/\(ChartRollout.jobName(of: chart))"
    guard lines.all("job").contains(job), let newest = statuses(of: chart).first
    else { return nil }
    return newest == "deployed" ? nil : newest
  }

  /// Returns the status of each revision, newest first.
  private func statuses(of chart: ManifestObject) -> [String] {
    guard let target = ChartRollout.targetNamespace(of: chart) else { return [] }
    return FactLines(lines.all("release").joined(separator: "\n")).all("\(target)/\(chart.name)")
  }
}
