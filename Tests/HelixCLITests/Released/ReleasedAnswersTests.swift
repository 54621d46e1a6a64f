import Foundation
import HelixApp
import HelixModel
import HelixPlan
import HelixSecrets
import TestSupport
import Testing

@testable import HelixCLI
@testable import HelixK3s

@Suite("plans for a cluster created by release 5d12ef04")
struct ReleasedAnswersTests {
  /// A fingerprinter that returns the recorded fingerprint of the cluster token.
  ///
  /// The token is the only secret. Its fingerprint is hard-coded because the fingerprint key was not recorded.
  private struct RecordedFingerprints: Fingerprinter {
    let key = SecretValue("")

    func fingerprint(of text: TemplateText) -> String? {
      text.plain ?? "785988ced483b385536b7bef4f62002febff164162d0ea97e6de72fa1451e91d"
    }

    func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
      throw Diagnostic("unexpected secret argument")
    }

    func digest(of bytes: [UInt8]) -> String { sha256(of: bytes) }
  }

  private static let releasedKillScriptDigest =
    "0ce24a446a51142ca3747bd31fae0cb50c7b7d481e658f8de0b2099da7445d96"

  @Test("plans restarts only if a setting changes", arguments: [(50, 0), (45, 7)])
  func restarts(threshold: Int, count: Int) throws {
    let plan = try plan(
      """
      cluster: helix
      k3s:
        version: v1.29.4+k3s1
        servers: master
        agents: worker
        endpoint: 10.77.0.10
        token: { secret: k3s-token }
        config: { kubelet-arg: [image-gc-high-threshold=55, image-gc-low-threshold=\(threshold)] }
        server-config: { disable: [traefik, servicelb], secrets-encryption: true }
      """)
    #expect(plan.refusals == [] && plan.deferred.isEmpty)
    #expect(plan.graph.steps.count { $0.id.name == "restart" } == count)
  }

  @Test("the README's example produces the plan that the README shows")
  func readme() throws {
    let file = repository.appending(path: "README.md")
    var parts = try String(contentsOf: file, encoding: .utf8).components(separatedBy: "```")
    let index = try #require(parts.firstIndex { $0.hasPrefix("yaml\n") })
    let cluster = String(parts[index].dropFirst("yaml\n".count))
    let setting = "etcd-snapshot-retention: 10"
    try #require(parts[index + 1].contains("`\(setting)` to `server-config`"))
    // The README shows a cluster without other pending changes, so its hosts have the current kill script.
    let plan = try plan(
      cluster.replacingOccurrences(of: "server-config: {", with: "server-config: { \(setting),"),
      killScriptDigest: sha256(of: Array(NodeScripts.kill.utf8)))
    #expect(plan.graph.steps.count { $0.id.name == "restart" } == 3)
    parts[index + 2] = "text\n" + PlanText().render(plan, hostCount: 7)
    try expectRecorded(parts.joined(separator: "```"), at: file)
  }

  private func plan(_ cluster: String, killScriptDigest: String = releasedKillScriptDigest) throws
    -> Plan
  {
    let directory = try ScratchFolder()
    let servers = (1...3).map { "master-\($0) ansible_host=10.77.0.1\($0)\n" }.joined()
    let agents = (1...4).map { "worker-\($0) ansible_host=10.77.0.2\($0)\n" }.joined()
    try directory.write("[master]\n\(servers)[worker]\n\(agents)", to: "inventory/hosts.ini")
    try directory.write(cluster, to: "inventory/cluster.yaml")
    let playbook = try directory.write(
      "- { hosts: all, become: true, roles: [helix.infra.k3s] }", to: "site.yaml")
    let project = try Project.load(
      PlanRequest(inventory: directory.file("inventory"), playbooks: [playbook]), catalogue: .all,
      reader: DiskSourceReader())
    let answers = repository.appending(
      path: "Tests/HelixCLITests/Fixtures/released/0.1-5d12ef04/answers.json")
    let facts = try String(contentsOf: answers, encoding: .utf8)
      .replacingOccurrences(of: Self.releasedKillScriptDigest, with: killScriptDigest)
    return try Planner.plan(
      project.desired,
      observation: JSONDecoder().decode(Observation.self, from: Data(facts.utf8)),
      fingerprints: RecordedFingerprints())
  }
}
