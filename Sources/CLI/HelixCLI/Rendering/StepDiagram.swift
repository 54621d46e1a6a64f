import HelixPlan

/// The nodes and edges to draw for a step graph.
struct StepDiagram {
  /// An incoming edge from an earlier step.
  struct Edge {
    let source: Int
    /// Whether the earlier step must succeed, rather than only finish.
    var needsSuccess: Bool
  }

  /// The steps in dependency order, each with its incoming edges.
  private(set) var nodes: [(step: Step, edges: [Edge])]

  /// Creates a diagram with every step and dependency.
  init(_ graph: StepGraph) {
    let indices = Dictionary(graph.steps.enumerated().map { ($1.id, $0) }) { first, _ in first }
    func edges(_ steps: [StepID], needsSuccess: Bool) -> [Edge] {
      steps.compactMap { indices[$0] }.map { Edge(source: $0, needsSuccess: needsSuccess) }
    }
    nodes = graph.steps.map {
      ($0, edges($0.after, needsSuccess: true) + edges($0.follows, needsSuccess: false))
    }
  }

  var edgeCount: Int { nodes.reduce(0) { $0 + $1.edges.count } }

  /// The diagram without bookkeeping steps and transitive edges.
  var simplified: StepDiagram {
    var diagram = self
    diagram.removeImpliedEdges()
    diagram.removeBookkeeping()
    diagram.removeImpliedEdges()
    return diagram
  }

  /// Computes the transitive reduction.
  ///
  /// An edge with `needsSuccess` is redundant only if an alternative path has `needsSuccess` on every edge.
  private mutating func removeImpliedEdges() {
    var earlier: [(any: StepIndexSet, succeeded: StepIndexSet)] = []
    for index in nodes.indices {
      var reached = (any: StepIndexSet(count: index), succeeded: StepIndexSet(count: index))
      var kept: [Edge] = []
      // Visit the edges from later steps first. An edge can be made redundant only by a path through a later step.
      let edges = nodes[index].edges.sorted {
        ($0.source, $0.needsSuccess ? 1 : 0) > ($1.source, $1.needsSuccess ? 1 : 0)
      }
      for edge in edges where !(edge.needsSuccess ? reached.succeeded : reached.any)[edge.source] {
        kept.append(edge)
        reached.any.insert(edge.source, and: earlier[edge.source].any)
        if edge.needsSuccess {
          reached.succeeded.insert(edge.source, and: earlier[edge.source].succeeded)
        }
      }
      nodes[index].edges = kept.reversed()
      earlier.append(reached)
    }
  }

  /// Removes the bookkeeping steps.
  ///
  /// A step with more than two edges in each direction is kept, because removing it would multiply the edges.
  private mutating func removeBookkeeping() {
    var outgoing = [Int](repeating: 0, count: nodes.count)
    for edge in nodes.flatMap(\.edges) { outgoing[edge.source] += 1 }
    var kept: [(step: Step, edges: [Edge])] = []
    // Maps each original step index to the edges that its dependents use in the new diagram.
    var replacements: [[Edge]] = []
    for (index, node) in nodes.enumerated() {
      let edges = node.edges.flatMap { edge in
        replacements[edge.source].map {
          Edge(source: $0.source, needsSuccess: $0.needsSuccess && edge.needsSuccess)
        }
      }
      if node.step.isBookkeeping, min(edges.count, outgoing[index]) <= 2 {
        replacements.append(edges)
      } else {
        replacements.append([Edge(source: kept.count, needsSuccess: true)])
        kept.append((node.step, edges))
      }
    }
    nodes = kept
  }
}

/// A fixed-size bit set of step indices.
private struct StepIndexSet {
  private var words: [UInt64]

  init(count: Int) { words = [UInt64](repeating: 0, count: count / 64 + 1) }

  subscript(index: Int) -> Bool { words[index / 64] >> UInt64(index % 64) & 1 == 1 }

  /// Inserts `index` and all members of `lower`.
  ///
  /// The capacity of `lower` must not exceed the capacity of this set.
  mutating func insert(_ index: Int, and lower: StepIndexSet) {
    for position in lower.words.indices { words[position] |= lower.words[position] }
    words[index / 64] |= 1 << UInt64(index % 64)
  }
}
