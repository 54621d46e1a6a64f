import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

@Suite("plan determinism")
struct PlanDeterminismTests {
  /// Returns random resources on random hosts, with random dependencies on earlier resources.
  private func randomStages(_ generator: inout SeededGenerator) -> [[[StubResource]]] {
    var names: [String] = []
    func randomResource() -> StubResource {
      let after = names.filter { _ in Int.random(in: 0..<6, using: &generator) == 0 }
      let host = "h\(Int.random(in: 1...4, using: &generator))"
      let name = "\(host)/file:\(names.count)"
      names.append(name)
      return Int.random(in: 0..<4, using: &generator) == 0
        ? .unchanged(name, after: after) : .new(name, after: after)
    }
    return (0..<Int.random(in: 1...3, using: &generator)).map { _ in
      (0..<Int.random(in: 1...4, using: &generator)).map { _ in
        (0..<Int.random(in: 1...4, using: &generator)).map { _ in randomResource() }
      }
    }
  }

  @Test("planning the same input twice produces identical JSON", arguments: 1...200)
  func identicalPlans(seed: Int) throws {
    var generator = SeededGenerator(seed: UInt64(seed))
    let stages = randomStages(&generator)
    let unreachable: [HostName: Diagnostic] =
      seed.isMultiple(of: 3) ? ["h2": Diagnostic("h2 is not reachable")] : [:]
    let encoder = JSONEncoder()
    encoder.outputFormatting = .sortedKeys
    let first = try encoder.encode(plan(stages, unreachable: unreachable))
    #expect(try encoder.encode(plan(stages, unreachable: unreachable)) == first)
  }
}
