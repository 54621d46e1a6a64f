import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("step scheduling")
struct GraphWalkTests {
  /// Returns a random acyclic graph, in which each step depends only on earlier steps.
  private static func randomSteps(_ generator: inout SeededGenerator) -> [Step] {
    (0..<Int.random(in: 1...40, using: &generator)).map { number in
      let earlier = (0..<number).filter { _ in Int.random(in: 0..<6, using: &generator) == 0 }
      let needed = earlier.filter { _ in Bool.random(using: &generator) }
      return step(
        "\(number)", after: needed.map(String.init),
        follows: earlier.filter { !needed.contains($0) }.map(String.init),
        quorumCost: Int.random(in: 0..<3, using: &generator) == 0 ? .membership : nil)
    }
  }

  @Test(
    "respects dependencies and the parallelism limit in random plans with random failures",
    arguments: 1...200)
  func invariants(seed: UInt64) throws {
    var generator = SeededGenerator(seed: seed)
    let graph = try StepGraph(Self.randomSteps(&generator))
    let parallelism = Int.random(in: 1...6, using: &generator)
    let steps = Dictionary(uniqueKeysWithValues: graph.steps.map { ($0.id, $0) })
    var walk = GraphWalk(graph)
    var outcomes: [StepID: StepOutcome] = [:]
    var running: Set<StepID> = []
    while true {
      for step in walk.begin(atMost: parallelism).started {
        #expect(outcomes[step.id] == nil && running.insert(step.id).inserted)
        #expect(step.after.allSatisfy { outcomes[$0] == .done })
        #expect(step.follows.allSatisfy { outcomes[$0] != nil })
      }
      #expect(running.count <= parallelism)
      #expect(running.count { steps[$0]?.quorumCost != nil } <= 1)
      guard let ended = running.sorted().randomElement(using: &generator) else { break }
      running.remove(ended)
      let fails = Int.random(in: 0..<5, using: &generator) == 0
      let outcome: StepOutcome = fails ? .failed(Diagnostic("no")) : .done
      outcomes[ended] = outcome
      for (skipped, blame) in walk.end(ended, outcome) ?? [] {
        #expect(outcomes[skipped.id] == nil && !running.contains(skipped.id))
        #expect(outcomes[blame]?.name == "failed")
        outcomes[skipped.id] = .skipped(blame: blame)
      }
    }
    #expect(outcomes.count == graph.steps.count)
    for step in graph.steps {
      let isBlocked = step.after.contains { outcomes[$0] != .done }
      #expect((outcomes[step.id]?.name == "skipped") == isBlocked)
    }
    #expect(
      Dictionary(uniqueKeysWithValues: walk.outcomes.map { ($0.step.id, $0.outcome) }) == outcomes)
  }

  @Test("starts ready steps in plan order")
  func order() throws {
    var walk = GraphWalk(try StepGraph(["c", "a", "b"].map { step($0) }))
    let first = walk.begin(atMost: 2).started.map(\.id)
    _ = walk.end(id("a"), .done)
    let second = walk.begin(atMost: 2).started.map(\.id)
    #expect([first, second] == [[id("c"), id("a")], [id("b")]])
  }

  @Test("a step that waits for quorum does not block other steps")
  func quorumQueue() throws {
    var walk = GraphWalk(
      try StepGraph([
        step("server-1", quorumCost: .membership), step("server-2", quorumCost: .membership),
        step("agent"),
      ]))
    let first = walk.begin(atMost: 9).started.map(\.id)
    let meanwhile = walk.begin(atMost: 9).started.map(\.id)
    _ = walk.end(id("server-1"), .failed(Diagnostic("no")))
    let second = walk.begin(atMost: 9).started.map(\.id)
    #expect([first, meanwhile, second] == [[id("server-1"), id("agent")], [], [id("server-2")]])
  }

  @Test("starts no further steps after a stop request")
  func stopRequest() throws {
    var walk = GraphWalk(try StepGraph([step("a"), step("b", after: ["a"])]))
    let begun = walk.begin(atMost: 1).started
    let modeChanges = [walk.stop(.afterRunning), walk.stop(.afterRunning), walk.stop(.atOnce)]
    let skipped = walk.end(id("a"), .done)
    let later = walk.begin(atMost: 1).started
    #expect(begun.map(\.id) == [id("a")])
    #expect(modeChanges == [true, false, true])
    #expect(skipped?.isEmpty == true && later.isEmpty)
    #expect(walk.outcomes.map(\.outcome) == [.done, .notStarted])
  }
}
