import HelixCluster
@testable import HelixClusterRecord
@testable import HelixFailover
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("a missing token secret")
struct MissingTokenTests {
  private struct NoSecrets: Fingerprinter {
    let key = SecretValue("key")
    func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? {
      throw Diagnostic("no secret named \"k3s-token\"", remedy: "store its value")
    }
    func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
      try fingerprint(of: "\(secret: name)")
    }
    func digest(of bytes: [UInt8]) -> String { PlainFingerprints().digest(of: bytes) }
    func isMissing(_ name: SecretName) -> Bool { true }
  }

  @Test(
    "suggests generating a token for a new cluster and copying the token of an existing cluster",
    arguments: [("fresh", "openssl rand"), ("server", "/var/lib/rancher/k3s/server/token")])
  func suggestedFix(profile: String, remedy: String) throws {
    let cluster = try K3sCaseCluster("server master-1 \(profile)")
    let plan = try Planner.plan(
      cluster.desired(hosts: ["master-1"]), observation: cluster.observation { _, _ in nil },
      fingerprints: NoSecrets())
    let refusal = try #require(plan.refusals.first { $0.summary.contains("k3s-token") })
    #expect(refusal.remedy?.text.contains(remedy) == true, "\(refusal)")
  }

  @Test(
    "no new token is suggested while a cluster may exist",
    arguments: [
      ("server master-1 silent\nagent worker-1 agent", (any ClusterOperation)?.none),
      ("server master-1 fresh\nserver master-2 silent", nil),
      (
        "server master-1 fresh",
        RestoreSiteData(
          snapshot: ClusterRecord.Snapshot(
            name: "snapshot", folder: "helix", saved: 0, from: "home"))
      ),
    ])
  func clusterMayExist(hosts: String, operation: (any ClusterOperation)?) throws {
    var cluster = try K3sCaseCluster(hosts)
    cluster.operation = operation
    let plan = try Planner.plan(
      cluster.desired(hosts: cluster.hosts.map(\.name)),
      observation: cluster.observation { _, _ in nil }, fingerprints: NoSecrets())
    let refusals = plan.refusals.filter { $0.summary.contains("k3s-token") }
    #expect(!refusals.isEmpty)
    #expect(
      refusals.allSatisfy { $0.remedy?.text.hasPrefix("set the secret to the text after") == true },
      "\(refusals)")
  }
}
