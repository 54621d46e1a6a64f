import Foundation
import HelixApp
import HelixModel
import HelixPlan
import HelixRun
import HelixSecrets
import HelixSystem
import TestSupport
import Testing

@testable import HelixCLI
@testable import HelixK3s

@Suite("plans for clusters that earlier releases created")
struct ReleasedAnswersTests {
  /// A release, and the properties of the cluster from which it recorded answers.json.
  struct Release: Sendable, CustomTestStringConvertible {
    let name: String
    let agentCount: Int
    let tokenFingerprint: String

    var testDescription: String { name }

    static let version1 = Release(
      name: "0.1-5d12ef04", agentCount: 4,
      tokenFingerprint: "785988ced483b385536b7bef4f62002febff164162d0ea97e6de72fa1451e91d")
    static let version2 = Release(
      name: "0.2-ab208e9d", agentCount: 1,
      tokenFingerprint: "2c83b94fbd0ff29c732072d1c058b1ae6efc4ef0a7568a66f79c0e43417aeca4")
    static let version3 = Release(
      name: "0.3-a90082fd", agentCount: 1,
      tokenFingerprint: "eee3961e6f5a2e707cf27fa3a69cd08156807c951ff29aa5e2c4098417d266fc")
  }

  /// A fingerprinter that returns the recorded fingerprint of the cluster token.
  ///
  /// The token is the only secret. Its fingerprint is hard-coded because the fingerprint key was not recorded.
  private struct RecordedFingerprints: Fingerprinter {
    let key = SecretValue("")
    let token: String

    func fingerprint(of text: TemplateText) -> String? {
      text.plain ?? token
    }

    func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
      throw Diagnostic("unexpected secret argument")
    }

    func digest(of bytes: [UInt8]) -> String { sha256(of: bytes) }
  }

  private func cluster(lowThreshold: Int) -> String {
    """
    cluster: helix
    k3s:
      version: v1.29.4+k3s1
      servers: master
      agents: worker
      endpoint: 10.77.0.10
      token: { secret: k3s-token }
      config: { kubelet-arg: [image-gc-high-threshold=55, image-gc-low-threshold=\(lowThreshold)] }
      server-config: { disable: [traefik, servicelb], secrets-encryption: true }
    """
  }

  @Test(
    "plans restarts only if a setting changes",
    arguments: [Release.version1, .version2, .version3], [50, 45])
  func restarts(release: Release, threshold: Int) throws {
    let plan = try plan(cluster(lowThreshold: threshold), release, facts(of: release))
    #expect(plan.refusals == [] && plan.deferred.isEmpty)
    let expected: Int = threshold == 50 ? 0 : 3 + release.agentCount
    #expect(plan.graph.steps.count { $0.id.name == "restart" } == expected)
  }

  /// The first server was recorded with `cluster-init`, and the agent with a join address that a rewrite updates.
  @Test(
    "attributes a changed config to the host or the files, although unrelated files have changed",
    arguments: [(70, 50, Change.Origin.host), (55, 45, .files)])
  func origin(highOnHost: Int, lowInFiles: Int, expected: Change.Origin) throws {
    let observation = try facts(
      of: .version2, replacing: "high-threshold=55", with: "high-threshold=\(highOnHost)")
    var plan = try plan(cluster(lowThreshold: lowInFiles), .version2, observation)
    AppliedState(observation).assignOrigins(&plan, sources: "edited", except: [])
    let changes = plan.changes.filter { $0.address.kind == K3sConfig.kind }
    #expect(changes.map(\.origin) == [expected, expected, expected, expected])
  }

  private func facts(of release: Release, replacing old: String = "", with new: String = "") throws
    -> Observation
  {
    let answers = repository.appending(
      path: "Tests/Released/\(release.name)/answers.json")
    let json = try String(contentsOf: answers, encoding: .utf8).replacingOccurrences(
      of: old, with: new)
    return try JSONDecoder().decode(Observation.self, from: Data(json.utf8))
  }

  private func plan(_ cluster: String, _ release: Release, _ facts: Observation) throws -> Plan {
    let directory = try ScratchFolder()
    let servers = (1...3).map { "master-\($0) ansible_host=10.77.0.1\($0)\n" }.joined()
    let agents = (1...release.agentCount).map { "worker-\($0) ansible_host=10.77.0.2\($0)\n" }
      .joined()
    try directory.write("[master]\n\(servers)[worker]\n\(agents)", to: "inventory/hosts.ini")
    try directory.write(cluster, to: "inventory/cluster.yaml")
    let playbook = try directory.write(
      "- { hosts: all, become: true, roles: [helix.infra.k3s] }", to: "site.yaml")
    let project = try Project.load(
      PlanRequest(inventory: directory.file("inventory"), playbooks: [playbook]), catalogue: .all,
      reader: DiskSourceReader())
    return try Planner.plan(
      project.desired, observation: facts,
      fingerprints: RecordedFingerprints(token: release.tokenFingerprint))
  }
}
