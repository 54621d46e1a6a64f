import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

@Suite("k3s fixtures")
struct K3sFixtureTests {
  @Test(
    "a cluster in a given state gives the recorded plan, each time in the same bytes",
    arguments: K3sCase.all)
  func recordedPlan(_ fixture: K3sCase) throws {
    let observation = try fixture.observation()
    let again = try plan(fixture.cluster, observation)
    let plan = try plan(fixture.cluster, observation)
    #expect(try json(plan) == json(again))
    try expectRecorded(words(of: plan), at: fixture.folder.appending(path: "plan.txt"))
    let refused = fixture.folder.appending(path: "refused.txt")
    if plan.refusals.isEmpty {
      #expect(!FileManager.default.fileExists(atPath: refused.path), "nothing was refused")
    } else {
      try expectRecorded(words(of: plan.refusals), at: refused)
    }
    let steps = fixture.folder.appending(path: "steps.json")
    if FileManager.default.fileExists(atPath: steps.path) {
      try expectRecorded(json(plan.graph), at: steps)
    }
  }

  @Test("every case has a plan of its own")
  func thereAreCases() {
    #expect(K3sCase.all.count >= 17)
  }

  private func json(_ value: some Encodable) throws -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
    return String(decoding: try encoder.encode(value), as: UTF8.self) + "\n"
  }
}
