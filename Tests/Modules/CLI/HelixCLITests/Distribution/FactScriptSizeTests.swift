import Foundation
import HelixApp
import HelixCLI
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import HelixStatus
import TestSupport
import Testing

@Suite("the size of the example's fact scripts")
struct FactScriptSizeTests {
  @Test("the scripts of plan and status define what they call, and stay within their limits")
  func sizes() throws {
    let project = try Project.load(
      PlanRequest(
        inventory: "\(repository.path)/inventory",
        playbooks: ["\(repository.path)/playbooks/site.yaml"]),
      catalogue: .all, reader: DiskSourceReader())
    let status = try StatusQuery(
      try #require(project.inventory.cluster), inventory: project.inventory, shown: project.hosts,
      pools: nil)
    let (planSize, statusSize) = (
      try size(of: project.desired.requiredFacts), try size(of: status.requiredFacts)
    )
    #expect(planSize <= 82_000)
    #expect(statusSize <= 56_000)
  }

  private func size(of requests: [HostName: [FactRequest]]) throws -> Int {
    let facts = try #require(requests["master-1"])
    let framing = ["helix_begin", "helix_end", "helix_fingerprint", "helix_fingerprint_of"]
    for fact in facts {
      let calls = ShellCalls(renderScript(fact.batchScript ?? fact.program))
      #expect(calls.called.subtracting(calls.defined).subtracting(framing) == [], "\(fact.id)")
    }
    let script = ObservationScript(facts, nonce: randomNonce()).text(
      key: SecretValue(randomNonce()), now: 0)
    return script.reveal().count
  }
}
