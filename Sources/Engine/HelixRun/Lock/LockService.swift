import HelixModel
import HelixPlan

/// Queries and changes the lock on servers, for one run.
struct LockService: Sendable {
  let cluster: String
  /// All servers of the cluster, in the inventory's order.
  let servers: [HostName]
  /// The non-server hosts, whose stored fencing tokens the new run number must also exceed.
  let nonServerHosts: [HostName]
  let members: Set<HostName>
  let shells: HostShells
  let run: RunIdentity
  let clock: any RunClock
  let warn: @Sendable (Diagnostic) -> Void

  /// The number of seconds that a server's lock stays valid after a renewal.
  static let timeToLive = 60
  /// The timeout for a lock script.
  ///
  /// A script waits at most half of this time for a concurrent script.
  static let scriptTimeout: Duration = .seconds(10)
  /// The time to wait for the remaining hosts after a majority of the servers has responded.
  private static let gracePeriod: Duration = .seconds(3)

  /// The number of servers required to hold the lock.
  var majority: Int { servers.count / 2 + 1 }

  func fence(_ number: Int) -> Fence {
    Fence(number: number, runOwner: run.userAndHost, cluster: cluster, members: members)
  }

  func runScript(
    _ host: HostName, _ script: String, _ effect: CommandEffect = .repeatableChange
  ) async throws -> ServerLock {
    let shell = try await shells.shell(to: host)
    let output = try await shell.run(
      .script(
        ShellScript(script, .stopsOnFailure), effect, become: shells.become(on: host),
        timeout: Self.scriptTimeout))
    let errors = plainLines(output.withoutPartialLines.errors)
    do throws(Diagnostic) {
      guard output.status == 0 else {
        let cause = FullDisk.diagnosis(errors, on: host)
        throw Diagnostic(
          "cannot access the lock on \(host)", reason: cause?.reason, remedy: cause?.remedy)
      }
      return try ServerLock(output.output)
    } catch {
      var diagnostic = error
      diagnostic.place = shells.place(of: host)
      diagnostic.evidence = Diagnostic.Evidence(
        command: "lock script in \(HostPaths.state)", status: output.status, lastLines: errors)
      throw diagnostic
    }
  }

  /// Runs a lock script on the hosts in parallel.
  func runScriptOnAll(
    _ hosts: [HostName], _ script: String
  ) async -> [HostName: Result<ServerLock, any Error>] {
    await withTaskGroup(of: HostAnswer<Result<ServerLock, any Error>>.self) { group in
      for host in hosts {
        group.addTask { await answer(of: host, to: script) }
      }
      var answers: [HostName: Result<ServerLock, any Error>] = [:]
      for await answer in group { answers[answer.host] = answer.value }
      return answers
    }
  }

  /// Runs a lock script with a time limit.
  func answer(of host: HostName, to script: String) async -> HostAnswer<
    Result<ServerLock, any Error>
  > {
    do {
      // A request may reconnect after its own timeout has begun, or be repeated on a second connection.
      let lock = try await withTimeout(Self.scriptTimeout * 2, clock: clock) {
        try await runScript(host, script)
      }
      return HostAnswer(host, .success(lock))
    } catch is TimeLimitReached {
      return HostAnswer(host, .failure(Diagnostic("the request for the lock timed out")))
    } catch {
      return HostAnswer(host, .failure(error))
    }
  }
}

/// The state of a cluster's lock on its hosts.
struct LockState: Sendable {
  fileprivate(set) var locks: [HostName: ServerLock] = [:]
  fileprivate(set) var connectionErrors: [HostName: Diagnostic] = [:]

  /// The highest run number that any host has seen.
  var highestRunNumber: Int { locks.values.map(\.highestRunNumber).max() ?? 0 }
}

extension LockService {
  private enum QueryEvent: Sendable {
    case answer(HostName, ServerLock)
    case unreachable(HostName, Diagnostic)
    case gracePeriodExpired
  }

  /// Reads every server's copy of the lock, and the fencing tokens stored on the other hosts.
  ///
  /// Unless `waitingForAll` is set, slow hosts get only a grace period once a majority has responded. They keep
  /// connecting in the background, so that later commands can use the connections.
  ///
  /// - Throws: `CancellationError` only.
  func readState(waitingForAll: Bool = false) async throws -> LockState {
    let (stream, continuation) = AsyncStream.makeStream(of: QueryEvent.self)
    let hosts = servers + nonServerHosts
    let queries = hosts.map { host in
      Task {
        do {
          let script = LockQuery.script(fence: fence(0).path(on: host))
          continuation.yield(.answer(host, try await runScript(host, script, .query)))
        } catch {
          continuation.yield(.unreachable(host, shells.connectionError(of: host, error)))
        }
      }
    }
    var lockState = LockState()
    var timer: Task<Void, Never>?
    defer { timer?.cancel() }
    for await event in stream {
      switch event {
      case .answer(let host, let lock): lockState.locks[host] = lock
      case .unreachable(let host, let why): lockState.connectionErrors[host] = why
      case .gracePeriodExpired: return lockState
      }
      if lockState.locks.count + lockState.connectionErrors.count == hosts.count {
        return lockState
      }
      if timer == nil, !waitingForAll,
        servers.count(where: { lockState.locks[$0] != nil }) >= majority
      {
        timer = Task {
          try? await clock.sleep(for: Self.gracePeriod)
          continuation.yield(.gracePeriodExpired)
        }
      }
    }
    for task in queries { task.cancel() }
    throw CancellationError()
  }
}
