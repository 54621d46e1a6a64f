import TestSupport
import Glibc
import HelixModel
import HelixPlan
import Testing

@testable import HelixRun

@Suite("a full disk")
struct FullDiskTests {
  /// Makes every write to a file in the host's state directory fail with ENOSPC.
  private func simulateFullDisk(_ name: String, on machine: FakeHost) throws {
    try machine.writeFile("", in: "state/lock/highest")
    try #require(symlink("/dev/full", "\(machine.folder)/state/\(name)") == 0)
  }

  private func expectFullDisk(_ diagnostic: Diagnostic?) {
    #expect(diagnostic?.reason == "a disk on web-1 is full")
    #expect(diagnostic?.remedy?.text.hasSuffix("helix-infra exec web-1 -- 'df -h; df -i'") == true)
  }

  @Test(
    "reports a full disk while acquiring the lock",
    arguments: ["lock/highest.new", "lock/holder.new"])
  func lock(file: String) async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    try simulateFullDisk(file, on: machine)
    let lock = ClusterLock(
      cluster: "helix", servers: ["web-1"], agents: [], others: [], shells: shells(of: [machine]),
      run: runIdentity("run-1"), clock: ManualClock())
    let error = await #expect(throws: ClusterLock.AcquireError.self) { try await lock.acquire() }
    guard case .unreachable(let diagnostics) = error else { throw Diagnostic("unexpected error") }
    expectFullDisk(diagnostics.last)
  }

  @Test("reports a full disk while storing the fencing token on a host")
  func firstStep() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    try simulateFullDisk("fence.new", on: machine)
    let fence = Fence(number: 1, runOwner: "alice", cluster: "helix", members: ["web-1"])
    let summary = try await TestRun(shells: [machine], fence: fence)
      .apply([step("first", instructions: [.run(script: "true")])])
    expectFullDisk(failure(summary, "first"))
  }

  @Test("does not mistake the inotify watch limit for a full disk")
  func inotify() {
    let line = "Failed to add /run/systemd/ask-password to directory watch: No space left on device"
    #expect(FullDisk.diagnosis([line], on: "web-1") == nil)
  }
}
