import HelixK3s
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import TestSupport
import Testing

@testable import HelixHost

/// Plans and applies tasks on this machine with the real observer and executor.
///
/// Paths are not relocated, so tasks must only name files in a scratch directory.
struct LocalTaskRunner {
  private let shells: HostShells

  /// Secret values by name.
  var secrets: [String: String] = [:]
  let recorder = EventRecorder()

  init(name: HostName = TaskCall.testHost, remote: (any ShellProvider)? = nil) {
    let host = HelixModel.Host(
      name: name, connection: Connection(address: "127.0.0.1"), groups: [],
      variables: Mapping(),
      location: SourceLocation(file: "inventory/hosts.yaml", line: 1, column: 1))
    shells = HostShells(hosts: [host], remote: remote ?? RootShell())
  }

  /// Plans consecutive tasks.
  func plan(_ tasks: [TaskCall]) async throws -> Plan {
    let items = try tasks.map { Stage.Item(resources: [try NativeModules.resource(for: $0)]) }
    return try await plan(DesiredState(stages: [Stage(title: "play", items: items)]))
  }

  /// Plans one task against this machine.
  func plan(_ module: String, _ arguments: [String: Value]) async throws -> Plan {
    let (resource, observation) = try await observe(module, arguments)
    return try planResource(
      resource, observation, fingerprints: KeyedDigests(secrets: Secrets(values: secrets)))
  }

  /// Plans a desired state against this machine.
  func plan(_ desired: DesiredState) async throws -> Plan {
    let observer = Observer(shells: shells, key: KeyedDigests.key, events: recorder)
    return try Planner.plan(
      desired, observation: try await observer.observe(desired.requiredFacts),
      fingerprints: KeyedDigests(secrets: Secrets(values: secrets)))
  }

  /// Returns a task's resource and the facts that this machine reports for it.
  func observe(
    _ module: String, _ arguments: [String: Value]
  ) async throws -> (resource: any Resource, observation: Observation) {
    let resource = try NativeModules.resource(for: TaskCall(module, values: arguments))
    let observer = Observer(shells: shells, key: KeyedDigests.key, events: recorder)
    return (
      resource,
      try await observer.observe([TaskCall.testHost: resource.requiredFacts.map(\.request)])
    )
  }

  /// Applies a plan; a failed step fails the test.
  func apply(_ plan: Plan) async {
    let summary = await execute(plan, parallelism: 1)
    for failure in summary.failures { Issue.record("\(failure.step): \(failure.diagnostic)") }
  }

  func execute(_ plan: Plan, parallelism: Int) async -> RunSummary {
    let context = RunContext(
      shells: shells, secrets: Secrets(values: secrets), artifacts: NoArtifacts(),
      merge: KubeconfigMerger().merge, diagnoses: [:], home: "/nonexistent")
    return await Executor(context: context, parallelism: parallelism, events: recorder).run(plan)
  }

  /// Asserts that a task plans `action` and is idempotent.
  ///
  /// The plan is applied twice. After each apply, a new plan must have no changes.
  func expectConvergence(_ module: String, _ arguments: [String: Value], _ action: Action)
    async throws
  {
    let first = try await plan(module, arguments)
    #expect(first.refusals == [])
    #expect(first.changes.map(\.action) == [action], "\(first.changes)")
    for round in ["the first", "the second"] {
      await apply(first)
      let again = try await plan(module, arguments)
      #expect(again.refusals == [])
      #expect(again.changes.map(\.action) == [.none], "after \(round) apply: \(again.changes)")
    }
  }
}

/// The local shell, with `asRoot` in place of sudo.
private struct RootShell: Shell, ShellProvider {
  let host = TaskCall.testHost

  func run(_ command: Command) async throws -> CommandOutput {
    var command = command
    if command.become == .root { (command.line, command.become) = (asRoot(command.line), .never) }
    return try await LocalShell(host: host).run(command)
  }

  func send(_ transfer: FileTransfer) async throws { throw Diagnostic("no transfer is expected") }
  func close() async {}
  func shell(to host: HelixModel.Host) async throws -> any Shell { self }
  func closeAll() async {}
}

/// An event sink that stores all events.
actor EventRecorder: EventSink {
  private(set) var events: [Event] = []
  func report(_ event: Event) { events.append(event) }
}

private struct Secrets: SecretStore {
  var values: [String: String]

  func value(of name: SecretName) throws -> SecretValue {
    guard let value = values[name.rawValue] else { throw Diagnostic("unknown secret") }
    return SecretValue(value)
  }
}

/// Computes keyed fingerprints with the algorithm that hosts use.
private struct KeyedDigests: Fingerprinter {
  static let key = SecretValue("key")
  var key: SecretValue { Self.key }
  var secrets: Secrets

  func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? {
    let value = String(decoding: try secrets.fill(text).value.reveal(), as: UTF8.self)
    return digest(of: "key:" + digest(of: "key:" + value))
  }

  func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
    throw Diagnostic("unexpected secret argument")
  }

  func digest(of bytes: [UInt8]) -> String { SHA256Digests().digest(of: bytes) }
}

private struct NoArtifacts: ArtifactStore {
  func checksum(of artifact: ArtifactReference) async throws -> String {
    throw Diagnostic("unexpected artifact request")
  }
  func file(of artifact: ArtifactReference) async throws -> String {
    throw Diagnostic("unexpected artifact request")
  }
}
