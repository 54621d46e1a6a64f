import HelixModel
import HelixPlan

/// A fingerprinter that returns its input unhashed, for tests that only compare plans.
struct PlainFingerprinter: Fingerprinter {
  var key: SecretValue { SecretValue("test key") }
  func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? { text.displayText }
  func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
    throw Diagnostic("unexpected secret argument")
  }
  func digest(of bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
}

/// A resource with a configurable comparison result.
struct StubResource: Resource {
  var address: ResourceAddress
  var after: [ResourceAddress] = []
  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] = []
  /// The observed etcd members; nil if the resource reports no quorum.
  var tracker: QuorumTracker?
  var comparison: @Sendable (inout FactReader) throws(Diagnostic) -> ComparisonOutcome

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    try comparison(&facts)
  }

  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    tracker.map { tracker in
      let servers = tracker.votes.voters.map { QuorumCheck.Server(host: HostName($0), node: $0) }
      return Quorum(check: QuorumCheck(servers: servers, script: "count"), tracker: tracker)
    }
  }

  /// Returns a resource that is created in one step.
  static func new(_ text: String, after: [String] = []) -> StubResource {
    let address = Self.address(text)
    return StubResource(address: address, after: after.map(Self.address)) { _ in
      .change(ResourceChange(.create, reason: "missing", steps: [step(address)]))
    }
  }

  /// Returns a resource that is already in its desired state.
  static func unchanged(_ text: String, after: [String] = []) -> StubResource {
    StubResource(address: address(text), after: after.map(address)) { _ in
      .unchanged(reason: "fine")
    }
  }

  static func address(_ text: String) -> ResourceAddress {
    ResourceAddress(text) ?? ResourceAddress(.cluster, kind: "unreadable", name: text)
  }

  static func step(_ address: ResourceAddress, _ name: String = "make") -> Step {
    Step(
      StepID(address, name), title: "make \(address)", host: address.host,
      instructions: [.run(script: "true")])
  }
}

/// Plans the stages against hosts without any facts.
func plan(_ stages: [[[StubResource]]], unreachable: [HostName: Diagnostic] = [:]) throws -> Plan {
  let desired = DesiredState(
    stages: stages.enumerated().map { number, items in
      Stage(title: "play \(number + 1)", items: items.map { Stage.Item(resources: $0) })
    })
  var observation = Observation()
  for resource in desired.resources {
    guard let host = resource.address.host else { continue }
    observation.hosts[host] = unreachable[host].map { .unreachable($0) } ?? .answered([:])
  }
  return try Planner.plan(
    desired, observation: observation, fingerprints: PlainFingerprinter())
}

/// Formats each step as `step < dependencies`, with its `follows` dependencies in parentheses.
func dependencyLines(_ plan: Plan) -> [String] {
  plan.graph.steps.map { step in
    let after = step.after.map(\.description).sorted()
    let follows = step.follows.map { "(\($0))" }.sorted()
    let all = after + follows
    return all.isEmpty ? "\(step.id)" : "\(step.id) < \(all.joined(separator: " "))"
  }
}
