import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixHost

/// Plans and applies tasks with their real scripts, on a relocated host with stub programs.
struct TaskHost {
  typealias Task = (module: String, arguments: [String: String])

  let files: RelocatedHost

  init() throws { files = try RelocatedHost() }

  func stub(_ name: String, _ script: String) throws {
    try files.install("#!/bin/sh\n\(script)\n", at: "/bin/\(name)")
  }

  static func call(_ task: Task) -> TaskCall {
    let here = SourceLocation(file: "site.yaml", line: 1, column: 1)
    let entries = task.arguments.sorted(by: <).map { key, text in
      Mapping.Entry(
        key: key, keyLocation: here,
        value: YAMLNode(Bool(text).map(Value.bool) ?? .text(text), at: here))
    }
    return demandOf(task.module, Mapping(entries))
  }

  /// Plans tasks in order; `answers` replaces the output of the facts with these names.
  func plan(_ tasks: [Task], answers: [String: String] = [:]) throws -> Plan {
    var declared = TaskDeclarations()
    var items: [Stage.Item] = []
    for task in tasks {
      guard let call = declared.withEarlierTasks(Self.call(task)) else { continue }
      let resource = try NativeModules.resource(for: call)
      declared.add(call, resource.address)
      items.append(Stage.Item(resources: [resource]))
    }
    let desired = DesiredState(stages: [Stage(title: "play", items: items)])
    var known: [FactID: FactAnswer] = [:]
    for request in desired.requiredFacts[HostCase.host] ?? [] {
      if let output = answers[String(request.id.rawValue.prefix { $0 != ":" })] {
        known[request.id] = FactAnswer(status: 0, output: output)
        continue
      }
      let result = try files.run("set +eu\n\(request.command)")
      known[request.id] = FactAnswer(
        status: Int(result.status), output: result.output.replacing(files.root.path, with: ""))
    }
    return try Planner.plan(
      desired, observation: Observation(hosts: [HostCase.host: .answered(known)]),
      fingerprints: TrueDigests())
  }

  /// Runs the scripts of a plan, each of which must succeed.
  func apply(_ plan: Plan) throws {
    for case .run(let script) in plan.graph.steps.flatMap(\.instructions) {
      let result = try files.run(script)
      #expect(result.status == 0, "\(result.all)")
    }
  }
}
