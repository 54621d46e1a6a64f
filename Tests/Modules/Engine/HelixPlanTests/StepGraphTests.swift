import HelixModel
import HelixPlan
import TestSupport
import Testing

@Suite("step graphs")
struct StepGraphTests {
  private func step(_ name: String, after: [String] = [], follows: [String] = []) -> Step {
    Step(
      id(name), title: name, host: nil, after: after.map(id), follows: follows.map(id),
      instructions: [])
  }

  private func id(_ name: String) -> StepID { StepID(ResourceAddress(.cluster, kind: "t"), name) }

  @Test("every step comes after its dependencies, in any input order", arguments: 0..<200)
  func topologicalOrder(seed: Int) throws {
    var random = SeededGenerator(seed: UInt64(seed))
    let count = Int.random(in: 1...30, using: &random)
    var steps = (0..<count).map { number in
      let earlier = (0..<number).filter { _ in Int.random(in: 0..<4, using: &random) == 0 }
      let split = earlier.partitioned { _ in Bool.random(using: &random) }
      return step(
        "s\(number)", after: split.0.map { "s\($0)" }, follows: split.1.map { "s\($0)" })
    }
    steps.shuffle(using: &random)
    let graph = try StepGraph(steps)
    var seen: Set<StepID> = []
    for step in graph.steps {
      #expect(seen.isSuperset(of: step.after + step.follows))
      seen.insert(step.id)
    }
    #expect(seen.count == count)
  }

  @Test("duplicate steps and missing dependencies are reported together, by name")
  func duplicatesAndMissingDependencies() {
    #expect {
      try StepGraph([step("a"), step("a"), step("b", after: ["nowhere"])])
    } throws: { error in
      (error as? Diagnostics)?.all.map(\.summary) == [
        "the step cluster/t#a is declared twice",
        "the step cluster/t#b depends on cluster/t#nowhere, which is not in the plan",
      ]
    }
  }

  @Test("a dependency cycle error lists only the steps in the cycle, starting at the smallest ID")
  func cycles() {
    #expect {
      try StepGraph([
        step("c", after: ["a"]), step("b", after: ["c"]), step("a", follows: ["b"]),
        step("behind", after: ["a"]), step("free"),
      ])
    } throws: { error in
      (error as? Diagnostics)?.all.map(\.summary) == [
        "dependency cycle between steps: cluster/t#a depends on cluster/t#b depends on cluster/t#c "
          + "depends on cluster/t#a"
      ]
    }
  }
}

extension Array {
  fileprivate func partitioned(_ belongs: (Element) -> Bool) -> ([Element], [Element]) {
    reduce(into: ([], [])) { halves, element in
      if belongs(element) { halves.0.append(element) } else { halves.1.append(element) }
    }
  }
}
