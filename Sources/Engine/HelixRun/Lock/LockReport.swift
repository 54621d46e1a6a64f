package import HelixModel
package import HelixPlan

/// The state of a cluster's lock on its servers, for `unlock`.
package struct LockReport: Sendable {
  /// The result of querying a server's copy of the lock.
  package enum Answer: Sendable {
    case reachable(ServerLock)
    case unreachable(Diagnostic)
  }

  /// The result for each server, in inventory order.
  package let servers: [(host: HostName, answer: Answer)]
  /// The number of servers that form a majority.
  package let majority: Int
  let highestRunNumber: Int

  /// Whether too few servers answered to know who holds the lock.
  package var isMajorityUnreachable: Bool { servers.count - connectionErrors.count < majority }

  /// The errors of the unreachable servers.
  package var connectionErrors: [Diagnostic] {
    servers.compactMap { if case .unreachable(let why) = $0.answer { why } else { nil } }
  }

  /// The lock holder on each server, including inactive holders.
  package var holders: [LockHolder] {
    servers.compactMap { if case .reachable(let lock) = $0.answer { lock.holder } else { nil } }
  }

  /// A holder that may still be running, if there is one.
  package var activeHolder: LockHolder? {
    servers.lazy.compactMap { if case .reachable(let lock) = $0.answer { lock } else { nil } }
      .first { $0.isAlive }?.holder
  }
}

extension LockHolder {
  /// Whether the holder was a local process that is known to have exited.
  package var hasExited: Bool { run.hasExited }
}

extension RunIdentity {
  /// Whether the run was a local process that is known to have exited.
  package var hasExited: Bool { LocalProcess.hasExited(pid, signature: process) }
}

extension ServerLock {
  /// Whether the copy is unexpired and its holder may still be running.
  package var isAlive: Bool { state == .live && holder?.hasExited == false }
}

extension ClusterLock {
  /// Reads every server's copy of the lock without changing it.
  ///
  /// - Throws: `CancellationError` only.
  package func report() async throws -> LockReport {
    let lockState = try await service.readState(waitingForAll: true)
    let servers = service.servers.map { server -> (HostName, LockReport.Answer) in
      if let lock = lockState.locks[server] { return (server, .reachable(lock)) }
      return (
        server,
        .unreachable(lockState.connectionErrors[server] ?? Diagnostic("\(server) was not queried"))
      )
    }
    return LockReport(
      servers: servers, majority: service.majority, highestRunNumber: lockState.highestRunNumber)
  }

  /// Removes the locks listed in `report`, and fences off all earlier runs on every reachable host.
  ///
  /// - Returns: The servers on which the lock was removed, and any errors.
  package func remove(_ report: LockReport) async -> (done: [HostName], faults: [Diagnostic]) {
    let number = report.highestRunNumber + 1
    let outcomes = await withTaskGroup(of: HostAnswer<Diagnostic?>.self) { group in
      for case (let server, .reachable(let lock)) in report.servers {
        group.addTask { HostAnswer(server, await remove(lock, on: server, number)) }
      }
      for host in service.nonServerHosts {
        group.addTask { HostAnswer(host, await advanceFencingToken(number, on: host)) }
      }
      return await group.reduce(into: [HostName: Diagnostic?]()) {
        $0.updateValue($1.value, forKey: $1.host)
      }
    }
    return (
      service.servers.filter { if case .some(.none) = outcomes[$0] { true } else { false } },
      outcomes.sorted { $0.key < $1.key }.compactMap(\.value)
    )
  }

  private func remove(_ lock: ServerLock, on server: HostName, _ number: Int) async -> Diagnostic? {
    let script = LockScripts.remove(
      holder: lock.holder?.run.id ?? "", number: number, by: service.run)
    do {
      let answer = try await service.runScript(server, script)
      guard answer.verdict == .changed else { return nil }
      return Diagnostic(
        "the lock changed while it was being removed", remedy: "run \(.resume)",
        at: service.shells.place(of: server))
    } catch {
      return service.shells.connectionError(of: server, error)
    }
  }

  /// Stores a higher fencing token on a host.
  ///
  /// The host then rejects the previous lock holder's changes, even before the next run connects to it.
  private func advanceFencingToken(_ number: Int, on host: HostName) async -> Diagnostic? {
    let fence = service.fence(number).checkScript(on: host)
    do {
      let shell = try await service.shells.shell(to: host)
      _ = try await shell.run(
        .script(
          ShellScript("true", .stopsOnFailure, fence: fence), .change,
          become: service.shells.become(on: host), timeout: LockService.scriptTimeout))
      return nil
    } catch {
      var diagnostic = service.shells.connectionError(of: host, error)
      diagnostic.severity = .warning
      return diagnostic
    }
  }
}
