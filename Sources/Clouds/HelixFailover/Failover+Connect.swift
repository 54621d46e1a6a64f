package import HelixApp
import HelixClusterRecord
import HelixModel
import HelixSpec

extension Failover {
  /// Writes the active site's hosts file and kubeconfig to the local machine, without changing anything else.
  package static func connect(_ settings: RunSettings, _ ui: any FailoverInterface) async throws {
    let home = try Site(settings.request.inventory, settings)
    if let site = home.inventory.target {
      throw Diagnostics(primaryInventoryRequiredError(site, home.path))
    }
    guard let file = try ClusterRecordFile(home.inventory, home.secrets) else {
      throw Diagnostics(
        Diagnostic(
          "failover is not set up",
          reason:
            "it needs an ec2 or eks target in aws.yaml, and snapshots in S3",
          remedy: "see docs/guides/failover-targets.md"))
    }
    let survey = try await SiteSurvey(home, file)
    let active = try survey.record.mapError { Failure(.refused, $0) }.get().place
    try await home.platform(of: active).connect(to: file.cluster, survey, ui)
  }
}
