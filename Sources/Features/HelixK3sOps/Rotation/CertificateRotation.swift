import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Checks that certificates can be rotated, and saves a snapshot; `RotateCertificates` lists the phases.
struct CertificateRotation: Resource {
  static let address = ResourceAddress(.cluster, kind: "certificates")
  let cluster: K3sCluster

  static let recentlyRotatedFact = Fact.recentlyWritten(
    K3sPaths.certificateRotationMarker, id: "k3s-certificates-rotated")

  var address: ResourceAddress { Self.address }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState
      + cluster.members.map { FactQuery(Self.recentlyRotatedFact, on: $0.host) }
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    var old: [String] = []
    for member in cluster.members where facts.isReachable(member.host) {
      if try !facts.read(Self.recentlyRotatedFact, on: member.host) { old.append(member.nodeName) }
    }
    guard !old.isEmpty else {
      return .unchanged(reason: "all certificates were rotated within the last hour")
    }
    guard let server = clusterState.runningServers.first?.host else {
      return .refused(Diagnostic("no server of cluster \(cluster.name) is responding"))
    }
    let checks = RotationChecks(cluster: cluster, subject: .certificates)
    if let diagnostic = try checks.conflictError(&facts) { return .refused(diagnostic) }
    // Older versions cannot rotate agent certificates (k3s issue 9785).
    if let version = clusterState.versions(of: cluster.agents, before: [28: 9, 29: 4]).min() {
      return .refused(
        Diagnostic(
          "k3s \(version) cannot rotate agent certificates",
          reason: "in this version, k3s certificate rotate works only on servers",
          remedy: "upgrade to v1.28.9, v1.29.4 or later first"))
    }
    return .change(
      ResourceChange(
        .replace,
        fields: [
          FieldChange(
            "certificates", after: "rotated on \(old.count) node\(old.count == 1 ? "" : "s")")
        ],
        reason: "requested",
        steps: [
          SnapshotList.save(
            StepID(address, "snapshot"), as: "before-certificates", of: cluster, on: server)
        ]))
  }
}
