import Foundation
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("k3s fixtures")
struct K3sFixtureTests {
  @Test("each scenario produces its recorded plan", arguments: K3sCase.all(in: "HelixK3sTests"))
  func recordedPlan(_ fixture: K3sCase) throws { try fixture.expectRecordedPlan() }

  // The remaining tests cover the scenarios of all modules.

  @Test("planning is deterministic", arguments: sampled(K3sCase.all))
  func deterministicPlan(_ fixture: K3sCase) throws {
    #expect(try sortedJSON(fixture.plan()) == sortedJSON(fixture.plan()))
  }

  @Test("every script of every plan is POSIX sh")
  func scriptsParse() throws {
    let steps = try K3sCase.all.flatMap { try $0.plan().graph.steps }
    let scripts = steps.flatMap { $0.instructions + $0.undo }.compactMap(\.script)
    #expect(scripts.count > 1000)
    #expect(try syntaxErrors(scripts) == "")
  }

  @Test("finds the fixture directories")
  func findsFixtures() {
    let names = K3sCase.all.map(\.name)
    #expect(names.count >= 200)
    #expect(names == K3sCase.directories.map(\.lastPathComponent), "every fixture loads")
    #expect(Set(names).count == names.count, "names are unique across modules")
    let compared = ["K3s", "K3sOps", "Linode", "Manifests", "OSUpdate", "Rollout"].flatMap {
      K3sCase.all(in: "Helix\($0)Tests")
    }
    #expect(compared.count == names.count, "only these targets compare scenarios with golden files")
  }
}
