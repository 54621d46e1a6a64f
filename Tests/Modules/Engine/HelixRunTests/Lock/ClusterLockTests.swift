import Glibc
import HelixModel
import HelixPlan
import Synchronization
import TestSupport
import Testing

@testable import HelixRun

@Suite("the cluster lock")
struct ClusterLockTests {
  @Test("exactly one of many concurrent runs acquires the lock", arguments: [1, 3, 5])
  func race(count: Int) async throws {
    let servers = try LockServers(count)
    for round in 1...3 {
      let locks = (1...8).map { servers.lock(runIdentity("run-\(round)-\($0)")) }
      let outcomes = await withTaskGroup(of: Result<HeldLock, any Error>.self) { group in
        for lock in locks {
          group.addTask {
            do { return .success(try await lock.acquire()) } catch { return .failure(error) }
          }
        }
        return await group.reduce(into: []) { $0.append($1) }
      }
      let winners = outcomes.compactMap { try? $0.get() }
      #expect(winners.count == 1)
      for case .failure(let error) in outcomes {
        #expect((error as? ClusterLock.AcquireError)?.isTaken == true, "\(error)")
      }
      for winner in winners {
        #expect(winner.fence.number >= round)
        await winner.release()
      }
      #expect(servers.holders() == Array(repeating: nil, count: count))
    }
  }

  @Test("stores the cluster lock on every server, with a higher fencing token for each run")
  func holder() async throws {
    let servers = try LockServers(3)
    for number in 1...3 {
      let held = try await servers.lock(runIdentity("run-\(number)")).acquire()
      #expect(held.fence.number == number)
      #expect(servers.holders() == Array(repeating: "run-\(number)", count: 3))
      let text = try #require(servers.machines[1].text(of: "state/lock/holder"))
      for line in [
        "user alice", "host laptop", "pid 4711", "command apply", "ttl 60", "boot boot-1",
      ] {
        #expect(text.split(separator: "\n").contains(Substring(line)), "\(line)")
      }
      await held.release()
    }
    // The server keeps the fencing token after the lock is released, because the run may have made changes.
    #expect(servers.machines[2].text(of: "state/fence") == "3 alice on laptop\n")
  }

  @Test("measures lock expiry by server uptime, not by wall-clock time")
  func uptime() async throws {
    let servers = try LockServers(3)
    let first = try await servers.acquire(runIdentity("first"))
    try servers.setElapsedTime(60)
    let refused = await expectAcquireError {
      _ = try await servers.lock(runIdentity("second", user: "bob")).acquire()
    }
    #expect(refused?.isTaken == true)
    #expect(refused?.diagnostic?.summary == "cluster helix is locked by another run")
    #expect(refused?.diagnostic?.reason?.contains("alice on laptop (apply, process 4711") == true)
    try servers.setElapsedTime(61)
    let second = try await servers.lock(runIdentity("second", user: "bob")).acquire()
    #expect(second.fence.number == first.fence.number + 1)
    #expect(servers.holders() == ["second", "second", "second"])
  }

  @Test("reading the cluster lock does not change its state")
  func fact() async throws {
    let servers = try LockServers(1)
    let machine = servers.machines[0]
    let ask = { () async throws -> ServerLock in
      let output = try await machine.run(
        .script(
          ShellScript(
            "(eval \(shellQuoted(LockQuery.fact.request.command))) </dev/null", .stopsOnFailure),
          .query, become: .root, timeout: .seconds(10)))
      return try LockQuery.fact.parse(
        FactAnswer(status: Int(output.status), output: output.output))
    }
    #expect(try await ask().state == .free)
    #expect(machine.text(of: "state/mutex") == nil)
    let held = try await servers.acquire(runIdentity("first"))
    try servers.setElapsedTime(59)
    let taken = try await ask()
    #expect(taken.state == .live && taken.holder?.run.userAndHost == "alice on laptop")
    #expect(taken.holder?.heldSeconds == 59 && taken.highestRunNumber == held.fence.number)
    try servers.setElapsedTime(61)
    #expect(try await ask().state == .expired)
    try machine.simulateBoot("boot-2", uptime: 5)
    #expect(try await ask().state == .expired)
    await held.release()
    #expect(try await ask().state == .free)
  }

  @Test("rejects incomplete output from the script that reads the cluster lock")
  func incompleteFact() {
    for answer in [
      FactAnswer(status: 1, output: "helix-lock seen free\n"), FactAnswer(status: 0, output: ""),
    ] {
      #expect(throws: Diagnostic.self) { try LockQuery.fact.parse(answer) }
    }
  }

  @Test("restores the cluster lock on a rebooted server with the same fencing token")
  func reboot() async throws {
    let servers = try LockServers(3)
    let clock = ManualClock()
    let held = try await servers.acquire(runIdentity("first"), clock: clock)
    try servers.machines[0].simulateBoot("boot-2", uptime: 5)
    let refused = await expectAcquireError {
      _ = try await servers.lock(runIdentity("second")).acquire()
    }
    #expect(refused?.isTaken == true)
    await servers.advanceByRenewalInterval(clock)
    #expect(servers.machines[0].text(of: "state/lock/holder")?.contains("boot boot-2") == true)
    #expect(
      servers.machines[0].text(of: "state/lock/holder")?.contains(
        "number \(held.fence.number)\n") == true)
    #expect(await held.lossReason == nil)
  }

  @Test("a run replaces a stale lock that an exited process on the same machine left behind")
  func exitedHolder() async throws {
    let servers = try LockServers(3)
    let mine = try #require(LocalProcess.signature(of: getpid()))
    let words = mine.split(separator: " ")
    func identity(_ id: String, _ mark: String) -> RunIdentity {
      RunIdentity(
        id: id, user: "alice", host: "laptop", pid: Int(getpid()), command: "apply", started: "",
        process: mark)
    }
    let living = try await servers.lock(identity("living", mine)).acquire()
    let refused = await expectAcquireError {
      _ = try await servers.lock(runIdentity("next")).acquire()
    }
    #expect(refused?.isTaken == true)
    await living.release()
    // Reuse the same PID, first with another PID namespace and then with another start time.
    let elsewhere = identity("elsewhere", "\(words[0]) pid:[1] 1")
    let far = try await servers.lock(elsewhere).acquire()
    let again = await expectAcquireError {
      _ = try await servers.lock(runIdentity("next")).acquire()
    }
    #expect(again?.isTaken == true)
    await far.release()
    let dead = try await servers.lock(identity("dead", "\(words[0]) \(words[1]) 1")).acquire()
    let next = try await servers.lock(runIdentity("next")).acquire()
    #expect(next.staleHolders.map(\.run.id) == ["dead"])
    #expect(next.fence.number == dead.fence.number + 1)
  }

  @Test("tolerates one unreachable server, but not an unreachable majority")
  func unreachableServers() async throws {
    let servers = try LockServers(3)
    servers.machines[0].isDisconnected = true
    let held = try await servers.lock(runIdentity("first")).acquire()
    #expect(servers.holders() == [nil, "first", "first"])
    await held.release()
    servers.machines[1].isDisconnected = true
    let refused = await expectAcquireError {
      _ = try await servers.lock(runIdentity("second")).acquire()
    }
    #expect(refused?.isTaken == false)
    #expect(
      refused?.diagnostic?.reason
        == "the lock requires a quorum of servers (2 of 3), but master-1, master-2 are unreachable")
    #expect(
      refused?.diagnostic?.remedy?.text.hasSuffix(
        "helix-infra apply --lost master-1 --lost master-2")
        == true)
    #expect(servers.holders() == [nil, nil, nil])
  }

  @Test("reports a rejected sudo password as an access problem, not a lost server")
  func deniedAccess() async throws {
    let servers = try LockServers(1)
    servers.machines[0].deniesAccess = true
    let refused = await expectAcquireError {
      _ = try await servers.lock(runIdentity("first")).acquire()
    }
    #expect(
      refused?.diagnostic?.reason?.hasSuffix("but helix-infra has no access to master-1") == true)
    #expect(refused?.diagnostic?.remedy?.text.hasPrefix("correct ansible_become_password") == true)
  }

  @Test("warns about the servers on which the cluster lock could not be released")
  func failedRelease() async throws {
    let servers = try LockServers(3)
    let held = try await servers.acquire(runIdentity("first"))
    servers.machines[1].isDisconnected = true
    await held.release()
    await held.release()
    let reasons = servers.warnings.withLock { $0.compactMap(\.reason) }
    #expect(reasons.map { $0.hasPrefix("master-2 did not confirm") } == [true])
  }

  @Test("a delayed lock renewal does not reacquire a released lock")
  func lateRenewal() async throws {
    let servers = try LockServers(1)
    let held = try await servers.acquire(runIdentity("first"))
    let renewal = try #require(servers.machines[0].commands.last)
    await held.release()
    #expect(try await servers.machines[0].run(renewal).status == 0)
    #expect(servers.holders() == [nil])
    let warnings = servers.warnings.withLock { $0 }
    #expect(warnings.isEmpty)
  }

  @Test("grants a repeated request to the holder, but not after the release")
  func repeatedRequest() async throws {
    let servers = try LockServers(1)
    let held = try await servers.acquire(runIdentity("first"))
    let request = try #require(servers.machines[0].commands.first { $0.effect != .query })
    #expect(try await ServerLock(servers.machines[0].run(request).output).verdict == .granted)
    await held.release()
    #expect(try await ServerLock(servers.machines[0].run(request).output).verdict == .outnumbered)
    #expect(servers.holders() == [nil])
  }

  @Test("fences off older runs on the servers before the run reads any facts")
  func fencesBeforeFacts() async throws {
    let servers = try LockServers(3)
    let held = try await servers.lock(runIdentity("first")).acquire()
    #expect(servers.machines.allSatisfy { $0.text(of: "state/fence") == "1 alice on laptop\n" })
    await held.release()
  }

  @Test("needs four requests on each server, all of which can share one shell")
  func requestCount() async throws {
    let servers = try LockServers(3)
    await (try servers.acquire(runIdentity("first"))).release()
    for machine in servers.machines {
      #expect(
        machine.commands.map(\.effect) == [.query] + Array(repeating: .repeatableChange, count: 3))
    }
  }

  @Test("a late release of an earlier attempt keeps the run's lock")
  func lateRelease() async throws {
    let servers = try LockServers(1)
    await (try servers.acquire(runIdentity("first"))).release()
    let release = try #require(servers.machines[0].commands.last)
    let held = try await servers.acquire(runIdentity("first"))
    #expect(try await servers.machines[0].run(release).status == 0)
    #expect(servers.holders() == ["first"])
    await held.release()
  }

  @Test("a repeated removal of the lock still succeeds")
  func repeatedRemoval() async throws {
    let servers = try LockServers(1)
    let held = try await servers.acquire(runIdentity("first"))
    let service = servers.lock(runIdentity("second")).service
    let removal = LockScripts.remove(holder: "first", number: 2, by: service.run)
    for _ in 1...2 { #expect(try await service.runScript("master-1", removal).verdict == .removed) }
    await held.release()
  }

  @Test("a lock request that hangs, as while it reconnects, times out")
  func hangingRequest() async throws {
    let servers = try LockServers(1)
    let clock = ManualClock()
    servers.machines[0].isHanging = true
    let service = servers.lock(runIdentity("first"), clock: clock).service
    async let answers = service.runScriptOnAll(["master-1"], ":")
    await clock.waitForSleepers(1)
    clock.advance(by: .seconds(20))
    let answer = try #require(await answers["master-1"])
    #expect(throws: Diagnostic.self) { try answer.get() }
  }

  @Test("a slow server does not delay acquiring the lock, and receives the lock later")
  func slowServer() async throws {
    let servers = try LockServers(3)
    let clock = ManualClock()
    servers.machines[2].isHanging = true
    let lock = servers.lock(runIdentity("first"), clock: clock)
    let taking = Task { try await lock.acquire() }
    await clock.waitForSleepers(1)
    clock.advance(by: .seconds(3))
    let held = try await taking.value
    #expect(servers.holders() == ["first", "first", nil])
    // Expect two requests: the initial state query and a renewal.
    #expect(await eventually { servers.machines[2].commands.count == 2 })
    servers.machines[2].isHanging = false
    // The hanging renewal times out, and the next renewal succeeds. The timer of another renewal can be counted before
    // that server has set its own, so two rounds may not suffice; four still end before the lease does.
    for _ in 1...4 {
      // One timer for each server, and one for the expiry of the lock.
      await clock.waitForSleepers(4)
      clock.advance(by: .seconds(10))
    }
    #expect(await eventually { servers.holders().last == "first" })
    #expect(await held.lossReason == nil)
  }

  @Test("tries the next server if a server cannot write the lock file")
  func unwritableServer() async throws {
    let servers = try LockServers(3)
    try servers.machines[0].writeFile("", in: "state")
    let held = try await servers.lock(runIdentity("first")).acquire()
    #expect(servers.holders() == [nil, "first", "first"])
    await held.release()
    try servers.machines[1].writeFile("", in: "state/lock/highest.new/nothing")
    let refused = await expectAcquireError {
      _ = try await servers.lock(runIdentity("second")).acquire()
    }
    #expect(refused?.isTaken == false)
    #expect(servers.holders() == [nil, nil, nil])
  }

  @Test("chooses a fencing token higher than any server or agent has seen")
  func runNumberSelection() async throws {
    let servers = try LockServers(3)
    let agent = try FakeHost("worker-1", in: servers.scratch)
    try agent.writeFile("41 bob on desk\n", in: "state/fence")
    try servers.machines[2].writeFile("7\n", in: "state/lock/highest")
    let held = try await servers.lock(runIdentity("first"), agents: [agent]).acquire()
    #expect(held.fence.number == 42)
    #expect(agent.text(of: "state/lock/holder") == nil)
  }

  @Test("releases the lock on all servers if acquisition is cancelled", arguments: 1...6)
  func cancelledAcquisition(moment: Int) async throws {
    let servers = try LockServers(3)
    let taking = Task { try await servers.lock(runIdentity("first")).acquire() }
    #expect(
      await eventually {
        servers.machines.map(\.commands.count).reduce(0, +) >= moment
      })
    taking.cancel()
    if let held = try? await taking.value { await held.release() }
    #expect(servers.holders() == [nil, nil, nil])
  }
}
