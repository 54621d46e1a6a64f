import HelixModel
import HelixPlan
import HelixSystem
import Synchronization
import TestSupport
import Testing

@testable import HelixRun

@Suite("reboots on a real shell")
struct RebootTests {
  /// Returns a host that logs reboot requests instead of rebooting.
  private func rebootableHost(_ scratch: ScratchFolder) throws -> FakeHost {
    let machine = try FakeHost("web-1", in: scratch)
    for program in ["setsid", "systemd-run", "systemctl", "reboot"] {
      try machine.writeFile(
        "#!/bin/sh\necho reboot >>\(machine.folder)/orders\n", in: "bin/\(program)", mode: "0755")
    }
    return machine
  }

  private func rebootCount(_ machine: FakeHost) -> Int {
    machine.text(of: "orders")?.split(separator: "\n").count ?? 0
  }

  /// Advances the clock until the host has received `count` commands.
  private func advance(_ clock: ManualClock, until count: Int, commandsOn machine: FakeHost) async {
    #expect(
      await eventually {
        clock.advance(by: .milliseconds(200))
        return machine.commands.count >= count
      })
  }

  @Test("a reboot succeeds when the host reports a new boot ID")
  func reboot() async throws {
    let scratch = try ScratchFolder()
    let machine = try rebootableHost(scratch)
    let clock = ManualClock()
    let run = TestRun(shells: [machine], clock: clock)
    let rebooting = Task { try await run.perform(.reboot(Reboot(timeout: 100))) }
    #expect(await eventually { run.log.notes.count == 1 })
    machine.isDisconnected = true
    await advance(clock, until: 3, commandsOn: machine)
    machine.isDisconnected = false
    await advance(clock, until: 5, commandsOn: machine)
    try machine.simulateBoot("boot-2", uptime: 12)
    #expect(
      await eventually {
        clock.advance(by: .milliseconds(200))
        return run.log.notes.count == 2
      })
    try await rebooting.value
    #expect(
      run.log.notes == ["rebooting, boot ID was boot-1", "host is back online, boot ID boot-2"])
    // Repeating the step in the same run does not reboot again.
    try await run.perform(.reboot(Reboot(timeout: 100)))
    #expect(rebootCount(machine) == 1)
  }

  @Test("does not reboot an SSH host on which helix-infra runs")
  func ownMachine() async throws {
    let scratch = try ScratchFolder()
    let machine = try rebootableHost(scratch)
    try machine.simulateBoot(#require(LocalProcess.bootID), uptime: 12)
    let run = TestRun(shells: [machine], clock: EagerClock())
    let error = await #expect(throws: Diagnostic.self) {
      try await run.perform(.reboot(Reboot(timeout: 9)))
    }
    #expect(error?.summary == "cannot reboot the machine that helix-infra is running on")
    #expect(rebootCount(machine) == 0)
  }

  @Test("does not reboot twice if the response is lost")
  func answerLost() async throws {
    let scratch = try ScratchFolder()
    let machine = try rebootableHost(scratch)
    let run = TestRun(shells: [DisconnectingShell(machine)], clock: EagerClock())
    try await run.perform(.reboot(Reboot(timeout: 100)))
    #expect(rebootCount(machine) == 1)
  }

  @Test("times out if the host does not come back online")
  func hostStaysOffline() async throws {
    let scratch = try ScratchFolder()
    let machine = try rebootableHost(scratch)
    let run = TestRun(shells: [machine], clock: EagerClock())
    let error = await #expect(throws: Diagnostic.self) {
      try await run.perform(.reboot(Reboot(timeout: 9)))
    }
    #expect(error?.summary == "timed out after 9 s waiting for the host to reboot")
    // With `EagerClock`, every query times out immediately.
    #expect(error?.reason == "the host is unreachable")
  }
}

/// A shell that drops the first response, and simulates a reboot before the next command.
private final class DisconnectingShell: Shell {
  let host: HostName
  private let machine: FakeHost
  private let isFirst = Mutex(true)

  init(_ machine: FakeHost) {
    self.machine = machine
    host = machine.host
  }

  func run(_ command: Command) async throws -> CommandOutput {
    let output = try await machine.run(command)
    let isFirst = isFirst.withLock { first in
      defer { first = false }
      return first
    }
    guard isFirst else { return output }
    try machine.simulateBoot("boot-2", uptime: 5)
    throw Diagnostic("the connection was lost")
  }

  func send(_ transfer: FileTransfer) async throws {}
  func close() async {}
}
