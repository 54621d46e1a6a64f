import Foundation
import HelixApp
import HelixModel
import HelixPlan
import HelixSecrets
import HelixSystem
import RecordedHosts
import Synchronization
import TestSupport
import Testing

@testable import HelixCLI

@Suite("the work of planning a rolling restart")
struct PlannerCostTests {
  /// Counts the hashes of inputs that are the same on every node: secrets, single settings and scripts.
  private final class CountingFingerprinter: Fingerprinter {
    let key = SecretValue("benchmark")
    let hashes = Mutex(0)

    func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? {
      if text.plain?.contains("\n") != true { hashes.withLock { $0 += 1 } }
      return try KeyedFingerprinter.placeholder.fingerprint(of: text)
    }

    func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
      throw Diagnostic("unexpected secret argument")
    }

    func digest(of bytes: [UInt8]) -> String {
      if bytes.starts(with: "#!".utf8) { hashes.withLock { $0 += 1 } }
      return sha256(of: bytes)
    }
  }

  @Test("more agents need no more hashes of the token, the settings or the scripts")
  func hashes() throws {
    #expect(try hashCount(hosts: 12) == hashCount(hosts: 5))
  }

  private func hashCount(hosts: Int) throws -> Int {
    let answers = repository.appending(
      path: "Tests/Released/0.1-5d12ef04/answers.json")
    let inventory = RecordedInventory(
      hosts: hosts,
      recorded: try JSONDecoder().decode(Observation.self, from: Data(contentsOf: answers)),
      playbooks: repository.appending(path: "playbooks").path)
    let project = try Project.load(
      PlanRequest(inventory: "inventory", playbooks: ["playbooks/k3s.yaml"]), catalogue: .all,
      reader: inventory)
    let fingerprints = CountingFingerprinter()
    let plan = try Planner.plan(
      project.desired, observation: inventory.observation, fingerprints: fingerprints)
    #expect(plan.graph.steps.count { $0.id.name == "restart" } == hosts)
    return fingerprints.hashes.withLock { $0 }
  }
}
