import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixHost

extension ShellHost {
  /// Plans tasks that are given as module names with string arguments.
  func plan(
    _ tasks: [(module: String, arguments: [String: String])], answers: [String: String] = [:]
  ) throws -> Plan {
    try plan(calls: tasks.map { TaskCall($0.module, strings: $0.arguments) }, answers: answers)
  }

  /// Plans tasks in order; `answers` replaces the output of the facts with these names.
  func plan(calls tasks: [TaskCall], answers: [String: String] = [:]) throws -> Plan {
    var declared = TaskDeclarations()
    var items: [Stage.Item] = []
    for task in tasks {
      guard let call = declared.withEarlierTasks(task) else { continue }
      let resource = try NativeModules.resource(for: call)
      declared.add(call, resource.address)
      items.append(Stage.Item(resources: [resource]))
    }
    let desired = DesiredState(stages: [Stage(title: "play", items: items)])
    var known: [FactID: FactAnswer] = [:]
    for request in desired.requiredFacts[TaskCall.testHost] ?? [] {
      if let output = answers[String(request.id.rawValue.prefix { $0 != ":" })] {
        known[request.id] = FactAnswer(status: 0, output: output)
        continue
      }
      known[request.id] = try answer(to: request)
    }
    return try Planner.plan(
      desired, observation: Observation(hosts: [TaskCall.testHost: .answered(known)]),
      fingerprints: SHA256Digests())
  }

  /// Runs the scripts of a plan, each of which must succeed.
  func apply(_ plan: Plan) throws {
    for case .run(let script) in plan.graph.steps.flatMap(\.instructions) {
      let result = try apply(script)
      #expect(result.status == 0, "\(result.all)")
    }
  }
}
