import Glibc
import HelixModel
import HelixPlan
import Synchronization
import TestSupport
import Testing

@testable import HelixRun

@Suite("losing the lock of a cluster")
struct LostLockTests {
  @Test("stops the run and reports the new holder after the lock expires")
  func lockTakenOver() async throws {
    let servers = try LockServers(3)
    let clock = ManualClock()
    let held = try await servers.acquire(runIdentity("first"), clock: clock)
    let stop = StopRequest()
    await held.onLoss { stop.request() }
    try servers.setElapsedTime(61)
    let second = try await servers.acquire(runIdentity("second", user: "bob"))
    #expect(!stop.isRequested)
    await servers.advanceByRenewalInterval(clock)
    #expect(stop.isRequested)
    let loss = await held.lossReason
    #expect(loss?.summary == "lost the lock on cluster helix; no further steps were started")
    #expect(loss?.reason?.hasPrefix("bob on laptop (apply") == true, "\(loss?.reason ?? "")")
    await held.release()
    #expect(servers.holders() == ["second", "second", "second"])
    #expect(await second.lossReason == nil)
  }

  @Test(
    "a run that loses the lock while the local machine sleeps reports the cause and the new holder")
  func machineSuspended() async throws {
    let servers = try LockServers(3)
    let clock = ManualClock()
    let held = try await servers.acquire(runIdentity("first"), clock: clock)
    let stop = StopRequest()
    await held.onLoss { stop.request() }
    for machine in servers.machines { machine.isDisconnected = true }
    clock.advance(by: .seconds(70))
    #expect(await eventually { stop.isRequested })
    #expect(
      await held.lossReason?.reason?.hasPrefix("this machine or the process was suspended for 70 s")
        == true)
    for machine in servers.machines { machine.isDisconnected = false }
    await held.recheck(after: [])
    #expect(
      await held.lossReason?.reason?.hasPrefix("this machine or the process was suspended") == true)
    try servers.setElapsedTime(100)
    _ = try await servers.acquire(runIdentity("second", user: "bob"))
    await held.recheck(after: [])
    #expect(await held.lossReason?.reason?.hasPrefix("bob on laptop (apply") == true)
  }

  @Test("loses the lock only when a majority of the servers stays unreachable")
  func majorityUnreachable() async throws {
    let servers = try LockServers(3)
    let clock = ManualClock()
    let held = try await servers.acquire(runIdentity("first"), clock: clock)
    let stop = StopRequest()
    await held.onLoss { stop.request() }
    servers.machines[0].isDisconnected = true
    for _ in 1...8 { await servers.advanceByRenewalInterval(clock) }
    #expect(await held.lossReason == nil)
    servers.machines[1].isDisconnected = true
    for _ in 1...5 { await servers.advanceByRenewalInterval(clock) }
    #expect(await held.lossReason == nil)
    // The loss is detected at the expiry time, before the next renewal.
    clock.advance(by: .seconds(5))
    #expect(await eventually { stop.isRequested })
    #expect(
      await held.lossReason?.reason
        == "the renewal failed on master-1 (cannot connect to master-1), master-2 (cannot connect to"
        + " master-2); the lock requires 2 of 3 servers, and "
        + "this run holds it only on master-3")
  }

  @Test("releasing the lock a second time sends no commands to the servers")
  func releasedOnce() async throws {
    let servers = try LockServers(3)
    let held = try await servers.acquire(runIdentity("first"))
    await held.release()
    #expect(servers.holders() == [nil, nil, nil])
    let commandCounts = servers.machines.map(\.commands.count)
    await held.release()
    #expect(servers.machines.map(\.commands.count) == commandCounts)
  }

  @Test("detects a manually removed lock, and invalidates the previous holder's fencing token")
  func manualUnlock() async throws {
    let servers = try LockServers(3)
    let clock = ManualClock()
    let held = try await servers.acquire(runIdentity("first"), clock: clock)
    try await forceUnlock(servers)
    #expect(servers.machines[0].text(of: "state/fence") == "9 bob on laptop, who unlocked\n")
    await servers.advanceByRenewalInterval(clock)
    #expect(await held.lossReason?.reason?.hasPrefix("the lock was removed on master-") == true)
    let next = try await servers.lock(runIdentity("next")).acquire()
    #expect(next.fence.number == 10)
  }

  private func forceUnlock(_ servers: LockServers) async throws {
    for machine in servers.machines {
      let script = LockScripts.remove(
        holder: "first", number: 9, by: runIdentity("unlock", user: "bob"))
      let output = try await machine.run(
        .script(ShellScript(script, .stopsOnFailure), .change, become: .root, timeout: .seconds(10))
      )
      #expect(try ServerLock(output.output).verdict == .removed)
    }
  }

  @Test("detects a lost lock as soon as a host rejects the run's fencing token")
  func fenceRejection() async throws {
    let servers = try LockServers(3)
    let held = try await servers.acquire(runIdentity("first"))
    try await forceUnlock(servers)
    var failure = Diagnostic("it failed")
    await held.recheck(after: [failure])
    #expect(await held.lossReason == nil)
    failure.evidence = .init(command: "do", status: Fence.rejectedStatus, lastLines: [])
    await held.recheck(after: [failure])
    #expect(await held.lossReason?.reason?.hasPrefix("the lock was removed on master-") == true)
  }

  @Test("does not remove the lock if its holder has changed")
  func holderChanged() async throws {
    let servers = try LockServers(1)
    _ = try await servers.acquire(runIdentity("first"))
    let script = LockScripts.remove(holder: "other", number: 9, by: runIdentity("unlock"))
    let output = try await servers.machines[0].run(
      .script(ShellScript(script, .stopsOnFailure), .change, become: .root, timeout: .seconds(10)))
    #expect(try ServerLock(output.output).verdict == .changed)
    #expect(servers.holders() == ["first"])
  }
}
