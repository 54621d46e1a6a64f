package import HelixModel

/// A validated dependency graph of steps, without duplicates, missing dependencies or cycles.
package struct StepGraph: Hashable, Sendable {
  /// The steps in a deterministic topological order.
  package let steps: [Step]

  package static let empty = StepGraph(ordered: [])

  /// - Throws: a diagnostic for each duplicate step, missing dependency or cycle. Cycles are checked last.
  package init(_ steps: [Step]) throws(Diagnostics) {
    let problems = Self.duplicateIDErrors(in: steps) + Self.missingDependencyErrors(in: steps)
    guard problems.isEmpty else { throw Diagnostics(problems) }
    let (ordered, blocked) = Self.sortTopologically(steps)
    guard blocked.isEmpty else { throw Diagnostics(Self.cycleErrors(in: blocked)) }
    self.steps = ordered
  }

  private init(ordered: [Step]) { steps = ordered }
}

extension StepGraph {
  private static func duplicateIDErrors(in steps: [Step]) -> [Diagnostic] {
    var seen: Set<StepID> = []
    seen.reserveCapacity(steps.count)
    var problems: [Diagnostic] = []
    for position in steps.indices where !seen.insert(steps[position].id).inserted {
      let id = steps[position].id
      problems.append(Diagnostic("the step \(id) is declared twice", at: .resource(id.address)))
    }
    return problems
  }

  private static func missingDependencyErrors(in steps: [Step]) -> [Diagnostic] {
    let known = Set(steps.lazy.map(\.id))
    var problems: [Diagnostic] = []
    func check(_ waits: [StepID], of id: StepID) {
      for missing in waits where !known.contains(missing) {
        problems.append(
          Diagnostic(
            "the step \(id) depends on \(missing), which is not in the plan",
            at: .resource(id.address)))
      }
    }
    for position in steps.indices {
      check(steps[position].after, of: steps[position].id)
      check(steps[position].follows, of: steps[position].id)
    }
    return problems
  }

  /// Sorts topologically with Kahn's algorithm; steps that become ready together keep their input order.
  private static func sortTopologically(_ steps: [Step]) -> (ordered: [Step], blocked: [Step]) {
    var links = steps.dependencyLinks()
    var ready = steps.indices.filter { links.dependencyCounts[$0] == 0 }
    var next = 0
    while next < ready.count {
      for dependent in links.dependents[ready[next]] {
        links.dependencyCounts[dependent] -= 1
        if links.dependencyCounts[dependent] == 0 { ready.append(dependent) }
      }
      next += 1
    }
    let blocked = steps.indices.filter { links.dependencyCounts[$0] > 0 }
    return (ready.map { steps[$0] }, blocked.map { steps[$0] })
  }

  /// Returns one diagnostic per cycle.
  ///
  /// Each cycle is listed starting at its smallest step ID, so that the message is deterministic.
  private static func cycleErrors(in blocked: [Step]) -> [Diagnostic] {
    let byID = Dictionary(blocked.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
    var visited: Set<StepID> = []
    var problems: [Diagnostic] = []
    for start in byID.keys.sorted() where !visited.contains(start) {
      var path: [StepID] = []
      var current = start
      while !visited.contains(current), let step = byID[current] {
        visited.insert(current)
        path.append(current)
        guard let next = (step.after + step.follows).filter({ byID[$0] != nil }).min() else {
          break
        }
        current = next
      }
      guard let entry = path.firstIndex(of: current) else { continue }
      let cycle = rotatedToSmallestID(Array(path[entry...]))
      let names = (cycle + cycle.prefix(1)).map(\.description).joined(separator: " depends on ")
      problems.append(
        Diagnostic("dependency cycle between steps: \(names)", at: .resource(cycle[0].address)))
    }
    return problems
  }

  private static func rotatedToSmallestID(_ cycle: [StepID]) -> [StepID] {
    guard let smallest = cycle.indices.min(by: { cycle[$0] < cycle[$1] }) else { return cycle }
    return Array(cycle[smallest...] + cycle[..<smallest])
  }
}

extension [Step] {
  /// Returns, for each step, the indices of its dependents and the number of its dependencies.
  func dependencyLinks() -> (dependents: [[Int]], dependencyCounts: [Int]) {
    var positions: [StepID: Int] = [:]
    positions.reserveCapacity(count)
    for (position, step) in enumerated() { positions[step.id] = position }
    var dependents = [[Int]](repeating: [], count: count)
    var dependencyCounts = [Int](repeating: 0, count: count)
    for (position, step) in enumerated() {
      for dependency in (step.after + step.follows).compactMap({ positions[$0] }) {
        dependents[dependency].append(position)
        dependencyCounts[position] += 1
      }
    }
    return (dependents, dependencyCounts)
  }
}

extension StepGraph: Codable {
  package init(from decoder: any Decoder) throws {
    try self.init(decoder.singleValueContainer().decode([Step].self))
  }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(steps)
  }
}
