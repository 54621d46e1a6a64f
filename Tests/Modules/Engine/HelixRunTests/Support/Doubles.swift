import HelixModel
import HelixPlan
import Synchronization
import TestSupport
import Testing

@testable import HelixRun

/// A shell on the machine that runs the tests.
///
/// It uses `asRoot` instead of sudo.
struct LocalHost: Shell {
  static let shell = LocalHost()
  let host = HostName.controller

  func run(_ command: Command) async throws -> CommandOutput {
    var command = command
    if command.become == .root { (command.line, command.become) = (asRoot(command.line), .never) }
    return try await LocalShell().run(command)
  }

  func send(_ transfer: FileTransfer) async throws {
    var transfer = transfer
    if transfer.become == .root { transfer.become = .never }
    try await LocalShell().send(transfer)
  }

  func close() async {}
}

/// Returns a minimal inventory host.
func host(_ name: HostName, address: String = "10.0.0.7") -> Host {
  Host(
    name: name, connection: Connection(address: address), groups: [], variables: Mapping(),
    location: SourceLocation(file: "inventory/hosts.yaml", line: 1, column: 1))
}

/// A secret store with fixed values.
struct FixedSecrets: SecretStore {
  var values: [String: String] = [:]

  func value(of name: SecretName) throws -> SecretValue {
    guard let value = values[name.rawValue] else {
      throw Diagnostic("no secret named \"\(name.rawValue)\"")
    }
    return SecretValue(value)
  }
}

/// An artifact store that returns the same file for every artifact.
struct FixedArtifacts: ArtifactStore {
  var path = "/nonexistent"

  func checksum(of artifact: ArtifactReference) async throws -> String { "" }
  func file(of artifact: ArtifactReference) async throws -> String { path }
}

/// Records every event in order.
final class EventLog: EventSink {
  private let receivedEvents = Mutex<[Event]>([])

  var events: [Event] { receivedEvents.withLock { $0 } }

  func report(_ event: Event) async { receivedEvents.withLock { $0.append(event) } }

  /// The outcomes of the steps, in order of completion.
  var stepOutcomes: [(step: String, word: String)] {
    events.compactMap { event in
      guard case .stepEnded(let ended) = event else { return nil }
      return (ended.step.description, ended.outcome.name)
    }
  }

  var startedSteps: [String] {
    events.compactMap { event in
      guard case .stepStarted(let started) = event else { return nil }
      return started.step.description
    }
  }

  var notes: [String] {
    events.compactMap { event in
      guard case .note(let note) = event else { return nil }
      return note.text
    }
  }
}

/// Measures the peak number of concurrent tasks.
final class ConcurrencyCounter: Sendable {
  private let state = Mutex((now: 0, peak: 0))

  var peak: Int { state.withLock { $0.peak } }

  /// Counts the caller as active, and yields repeatedly so that other tasks can overlap with it.
  func simulateWork() async {
    state.withLock { state in
      state.now += 1
      state.peak = max(state.peak, state.now)
    }
    for _ in 0..<(peak > 1 ? 20 : 2000) { await Task.yield() }
    state.withLock { $0.now -= 1 }
  }
}

/// Suspends tasks until the expected number of them has arrived.
actor Barrier {
  private var remainingCount: Int
  private var waiters: [CheckedContinuation<Void, Never>] = []

  init(of count: Int) { remainingCount = count }

  func arriveAndWait() async {
    remainingCount -= 1
    guard remainingCount == 0 else { return await withCheckedContinuation { waiters.append($0) } }
    for continuation in waiters { continuation.resume() }
  }
}
