import Foundation
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("k3s fixtures")
struct K3sFixtureTests {
  /// The plan of each fixture, computed once for all tests.
  private static let plans = Dictionary(
    uniqueKeysWithValues: K3sCase.all.map { fixture in
      (fixture.name, Result { try planCluster(fixture.cluster, fixture.observation()) })
    })

  @Test("each fixture produces its expected plan", arguments: K3sCase.all)
  func recordedPlan(_ fixture: K3sCase) throws {
    let plan = try #require(Self.plans[fixture.name]).get()
    try expectRecorded(fixtureText(of: plan), at: fixture.folder.appending(path: "plan.txt"))
    let refused = fixture.folder.appending(path: "refused.txt")
    if plan.refusals.isEmpty {
      #expect(!FileManager.default.fileExists(atPath: refused.path), "nothing was refused")
    } else {
      try expectRecorded(fixtureText(of: plan.refusals), at: refused)
    }
    let steps = fixture.folder.appending(path: "steps.json")
    if FileManager.default.fileExists(atPath: steps.path) {
      try expectRecorded(json(plan.graph), at: steps)
    }
  }

  @Test("planning is deterministic", arguments: sampled(K3sCase.all))
  func deterministicPlan(_ fixture: K3sCase) throws {
    let first = try #require(Self.plans[fixture.name]).get()
    #expect(try json(first) == json(planCluster(fixture.cluster, fixture.observation())))
  }

  @Test("every script of every plan is POSIX sh")
  func scriptsParse() throws {
    let steps = try Self.plans.values.flatMap { try $0.get().graph.steps }
    let scripts = steps.flatMap { $0.instructions + $0.undo }.compactMap(\.script)
    #expect(scripts.count > 1000)
    #expect(try syntaxErrors(scripts) == "")
  }

  @Test("finds the fixture directories")
  func findsFixtures() throws {
    #expect(K3sCase.all.count >= 17)
    let names = try FileManager.default.contentsOfDirectory(
      atPath: fixtureDirectory(of: "HelixK3sTests").appending(path: "k3s").path)
    #expect(K3sCase.all.map(\.name) == names.sorted(), "every fixture loads")
  }

  private func json(_ value: some Encodable) throws -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
    return String(decoding: try encoder.encode(value), as: UTF8.self) + "\n"
  }
}
