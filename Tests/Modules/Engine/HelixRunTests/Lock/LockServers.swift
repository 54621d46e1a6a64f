import HelixModel
import HelixPlan
import Synchronization
import TestSupport
import Testing

@testable import HelixRun

/// Fake servers for lock tests, each backed by a directory.
final class LockServers: Sendable {
  let scratch: ScratchFolder
  let machines: [FakeHost]
  let warnings: Mutex<[Diagnostic]> = Mutex([])

  init(_ count: Int) throws {
    let scratch = try ScratchFolder()
    var machines: [FakeHost] = []
    for number in 1...count {
      machines.append(try FakeHost(HostName("master-\(number)"), in: scratch))
    }
    self.machines = machines
    self.scratch = scratch
  }

  func lock(
    _ run: RunIdentity, clock: any RunClock = ManualClock(), agents: [FakeHost] = []
  ) -> ClusterLock {
    ClusterLock(
      cluster: "helix", servers: machines.map(\.host), agents: agents.map(\.host),
      others: (machines + agents).map(\.host), shells: shells(of: machines + agents), run: run,
      clock: clock, warn: { [weak self] warning in self?.warnings.withLock { $0.append(warning) } })
  }

  /// Acquires the lock and waits for the first renewals to finish.
  func acquire(_ run: RunIdentity, clock: ManualClock = ManualClock()) async throws -> HeldLock {
    let held = try await lock(run, clock: clock).acquire()
    await waitForRenewals(clock)
    return held
  }

  /// Waits until all renewals have finished and the next ones are scheduled.
  func waitForRenewals(_ clock: ManualClock) async {
    var quiet = 0
    for _ in 0..<12_000 where quiet < 5 {
      // One timer for each server, and one for the expiry of the lock.
      let isQuiet = clock.sleeperCount > machines.count && !machines.contains(where: \.isBusy)
      quiet = isQuiet ? quiet + 1 : 0
      try? await Task.sleep(for: .milliseconds(5))
    }
    if quiet < 5 { Issue.record("the renewals did not finish") }
  }

  /// Advances the clock by one renewal interval.
  func advanceByRenewalInterval(_ clock: ManualClock) async {
    clock.advance(by: .seconds(10))
    await waitForRenewals(clock)
  }

  func setElapsedTime(_ seconds: Int) throws {
    for machine in machines { try machine.simulateBoot("boot-1", uptime: 1000 + seconds) }
  }

  /// Returns the run ID of the lock holder on each server.
  func holders() -> [String?] {
    machines.map { machine in
      machine.text(of: "state/lock/holder")?.split(separator: "\n")
        .first { $0.hasPrefix("run ") }.map { String($0.dropFirst(4)) }
    }
  }
}

/// Expects `work` to throw an `AcquireError`, and returns the error.
func expectAcquireError(_ work: () async throws -> Void) async -> ClusterLock.AcquireError? {
  await #expect(throws: ClusterLock.AcquireError.self) { try await work() }
}

extension ClusterLock.AcquireError {
  var diagnostic: Diagnostic? {
    switch self {
    case .taken(let diagnostic): diagnostic
    case .unreachable(let diagnostics): diagnostics.first
    }
  }

  var isTaken: Bool { if case .taken = self { true } else { false } }
}
