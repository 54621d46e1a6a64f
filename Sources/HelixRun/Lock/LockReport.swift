package import HelixModel
package import HelixPlan

/// The state of a cluster's lock on its servers, for `unlock`.
package struct LockReport: Sendable {
  /// What is known of a server's copy.
  package enum Answer: Sendable {
    case seen(ServerLock)
    case silent(Diagnostic)
  }

  /// In the inventory's order.
  package let servers: [(host: HostName, answer: Answer)]
  /// How many servers make a majority.
  package let majority: Int
  let highest: Int

  /// Whether too few servers answered to know who holds the lock.
  package var isMajorityUnreachable: Bool { servers.count - connectionErrors.count < majority }

  /// Why servers did not answer.
  package var connectionErrors: [Diagnostic] {
    servers.compactMap { if case .silent(let why) = $0.answer { why } else { nil } }
  }

  /// Who holds a copy, alive or not.
  package var holders: [LockHolder] {
    servers.compactMap { if case .seen(let lock) = $0.answer { lock.holder } else { nil } }
  }

  /// A run that may well be at work.
  package var living: LockHolder? {
    servers.lazy.compactMap { if case .seen(let lock) = $0.answer { lock } else { nil } }
      .first { $0.isAlive }?.holder
  }
}

extension LockHolder {
  /// Whether its process ran on this machine and has surely ended.
  package var isGone: Bool { run.isGone }
}

extension RunIdentity {
  /// Whether its process ran on this machine and has surely ended.
  package var isGone: Bool { LocalProcess.isGone(pid, mark: process) }
}

extension ServerLock {
  /// Whether its holder may well be at work.
  package var isAlive: Bool { state == .live && holder?.isGone == false }
}

extension ClusterLock {
  /// Asks every server about its copy; changes nothing.
  ///
  /// - Throws: `CancellationError` only.
  package func report() async throws -> LockReport {
    let lockState = try await service.readState(waitingForAll: true)
    let servers = service.servers.map { server -> (HostName, LockReport.Answer) in
      if let lock = lockState.locks[server] { return (server, .seen(lock)) }
      return (
        server,
        .silent(lockState.connectionErrors[server] ?? Diagnostic("\(server) was not queried"))
      )
    }
    return LockReport(servers: servers, majority: service.majority, highest: lockState.highest)
  }

  /// Takes the copies away from whoever had them when they were looked at, and shuts out every number
  /// that there was: on the servers, and on all other hosts that answer.
  ///
  /// - Returns: where it was done; and what went wrong on servers.
  package func remove(_ report: LockReport) async -> (done: [HostName], faults: [Diagnostic]) {
    let number = report.highest + 1
    let outcomes = await withTaskGroup(of: HostAnswer<Diagnostic?>.self) { group in
      for case (let server, .seen(let lock)) in report.servers {
        group.addTask { HostAnswer(server, await remove(lock, on: server, number)) }
      }
      for host in service.others {
        group.addTask { HostAnswer(host, await shutOut(number, on: host)) }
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
      let answer = try await service.ask(server, script)
      guard answer.verdict == .changed else { return nil }
      return Diagnostic(
        "the lock changed while it was being removed", remedy: "run the command again",
        at: service.shells.place(of: server))
    } catch {
      return service.shells.connectionError(of: server, error)
    }
  }

  /// The next run shows its number there anyway; until then the old one is to be kept out.
  private func shutOut(_ number: Int, on host: HostName) async -> Diagnostic? {
    let fence = service.fence(number).prefix(on: host)
    do {
      let shell = try await service.shells.shell(to: host)
      _ = try await shell.run(
        .script(
          ShellScript("true", .stopsOnFailure, fence: fence), .change,
          become: service.shells.become(on: host), timeout: LockService.patience))
      return nil
    } catch {
      var silence = service.shells.connectionError(of: host, error)
      silence.severity = .warning
      return silence
    }
  }
}
