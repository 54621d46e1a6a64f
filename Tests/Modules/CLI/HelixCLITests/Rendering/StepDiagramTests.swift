@testable import HelixCLI
import HelixModel
import HelixPlan
import ResourceTestSupport
import TestSupport
import Testing

@Suite("the overview of a step graph")
struct StepDiagramTests {
  @Test("groups steps by host, highlights restarts and omits transitive edges")
  func overview() throws {
    let graph = GraphText(try ExampleRollout(nodes: 4).plan.graph, isComplete: false)
    #expect(graph.diagram.edgeCount == 7)
    for format in GraphText.Format.allCases {
      try expectRecorded(
        graph.render(as: format),
        at: repository.appending(
          path: "Tests/Modules/CLI/HelixCLITests/Fixtures/plans/graph-4.\(format)"))
    }
  }

  /// Returns the transitive dependencies between steps.
  ///
  /// `a < b` means that a path leads from a to b. `a ! b` means that every edge on such a path requires success.
  private func transitiveDependencies(_ nodes: [(step: Step, edges: [StepDiagram.Edge])]) -> Set<
    String
  > {
    var earlier: [Set<StepID>] = []
    var succeeded: [Set<StepID>] = []
    var pairs: Set<String> = []
    for (step, edges) in nodes {
      earlier.append(Set(edges.flatMap { earlier[$0.source] + [nodes[$0.source].step.id] }))
      succeeded.append(
        Set(
          edges.filter(\.needsSuccess).flatMap { succeeded[$0.source] + [nodes[$0.source].step.id] }
        ))
      pairs.formUnion(earlier[earlier.count - 1].map { "\($0) < \(step.id)" })
      pairs.formUnion(succeeded[succeeded.count - 1].map { "\($0) ! \(step.id)" })
    }
    return pairs
  }

  @Test(
    "removes all redundant edges from random graphs while preserving the step order",
    arguments: 0..<UInt64(tries(80)))
  func simplifiesRandomGraphs(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    var steps: [Step] = []
    for number in 0..<14 {
      let isMarker = Int.random(in: 0..<4, using: &random) == 0
      let id = StepID(ResourceAddress(host: "a", kind: isMarker ? "marker" : "work"), "\(number)")
      let after = steps.map(\.id).filter { _ in Int.random(in: 0..<4, using: &random) == 0 }
      let follows = steps.map(\.id).filter { _ in Int.random(in: 0..<6, using: &random) == 0 }
      steps.append(
        Step(
          id, title: "", host: isMarker ? nil : "a", after: after, follows: follows,
          instructions: []))
    }
    let complete = StepDiagram(try StepGraph(steps))
    let nodes = complete.simplified.nodes
    let ofWork = { (pairs: Set<String>) in pairs.filter { !$0.contains("marker") } }
    #expect(ofWork(transitiveDependencies(nodes)) == ofWork(transitiveDependencies(complete.nodes)))
    for index in nodes.indices {
      for edge in nodes[index].edges.indices {
        var fewer = nodes
        fewer[index].edges.remove(at: edge)
        #expect(transitiveDependencies(fewer) != transitiveDependencies(nodes))
      }
    }
  }

  @Test("hides the bookkeeping steps that track pending hooks")
  func bookkeeping() throws {
    let hook = ResourceAddress(host: "a", kind: "before", name: "restart")
    let ids = [HookStep.markerStepID(of: hook), HookStep.commandStepID(1, of: hook)]
    let steps = ids.enumerated().map {
      Step($1, title: "", host: "a", after: Array(ids.prefix($0)), instructions: [])
    }
    #expect(StepDiagram(try StepGraph(steps)).simplified.nodes.map(\.step.id) == [ids[1]])
  }
}
