import HelixClusterRecord
import HelixModel

extension ClusterRecord {
  /// Returns a warning if a drill would store a CA hash that a failover to the EKS target needs.
  func missingCAHashWarning(reported hashes: Set<String>, target: SiteName) -> Diagnostic? {
    var updated = self
    updated.updateCAHash(reported: hashes)
    guard allowsDrill, updated.caHash != caHash else { return nil }
    return Diagnostic(
      "if the primary site is lost, a failover to \(target) leaves the Linode pools running",
      reason: "the cluster record does not have the CA hash that identifies their instances",
      remedy: "store it with a drill: \(.drill("\(target)"))", severity: .warning)
  }
}
