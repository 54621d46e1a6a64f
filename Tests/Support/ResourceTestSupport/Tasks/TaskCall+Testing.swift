import HelixModel
import HelixPlan
import HelixSpec

extension TaskCall {
  static let testHost: HostName = "node-1"

  /// Creates a task that runs as root on `testHost`.
  init(_ module: String, mapping: Mapping) {
    self.init(
      module: module, arguments: mapping, host: Self.testHost, title: "a task", become: .root,
      location: SourceLocation(file: "playbooks/site.yaml", line: 3, column: 7))
  }

  init(_ module: String, values: [String: Value]) {
    let location = SourceLocation(file: "playbooks/site.yaml", line: 1, column: 1)
    let entries = values.sorted { $0.key < $1.key }.map { key, value in
      Mapping.Entry(key: key, keyLocation: location, value: YAMLNode(value, at: location))
    }
    self.init(module, mapping: Mapping(entries))
  }

  /// Creates a task from string arguments, converting `true` and `false` to Booleans.
  init(_ module: String, strings: [String: String]) {
    self.init(module, values: strings.mapValues { Bool($0).map(Value.bool) ?? .text($0) })
  }
}

/// Plans a single resource.
func planResource(
  _ resource: any Resource, _ observation: Observation,
  fingerprints: any Fingerprinter = SHA256Digests()
) throws -> Plan {
  let stage = Stage(title: "fixture", items: [Stage.Item(resources: [resource])])
  return try Planner.plan(
    DesiredState(stages: [stage]), observation: observation, fingerprints: fingerprints)
}
