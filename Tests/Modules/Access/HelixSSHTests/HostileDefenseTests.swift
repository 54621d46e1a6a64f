import Foundation
import HelixModel
import Testing

@testable import HelixSSH

@Suite(
  "defenses against a malicious server", .tags(.live),
  .enabled(if: HostileServer.isAvailable, "python3 with cryptography is not installed"),
  .timeLimit(.minutes(2)))
struct HostileDefenseTests {
  @Test("does not report success when the server omits the exit status")
  func noStatus() async throws {
    let link = peerLink(try HostileServer.shared.get().settings("closed-without-status"))
    do {
      let result = try await link.run(RemoteRequest(command: "exit 3", limit: .seconds(20)))
      #expect(result.status == 3)
    } catch is SSHError {}
    await link.close()
  }

  @Test("closing the connection fails a waiting command without reconnecting")
  func closeWhileWaiting() async throws {
    let link = peerLink(try HostileServer.shared.get().settings("silent-after-login"))
    _ = try await link.liveSession()
    let task = Task {
      _ = try await link.run(RemoteRequest(command: "true", limit: .seconds(10)))
    }
    try await Task.sleep(for: .seconds(1))
    await link.close()
    await #expect(throws: SSHError.closed) { try await task.value }
    await link.close()
  }

  @Test(
    "memory stays bounded during a flood of unsolicited packets", .long,
    arguments: ["kexinit-flood", "banner-flood", "stranger-flood"])
  func unsolicitedPackets(_ scenario: String) async {
    await #expect(processExitsWith: .success) { [scenario] in
      try await expectBoundedMemory(scenario)
    }
  }

  @Test("memory stays bounded when a query prints its end marker followed by a very long line")
  func unterminatedMarker() async {
    await #expect(processExitsWith: .success) {
      let server = try SSHServer()
      let link = peerLink(try server.settings(through: server.port))
      let before = try await baselineMemory(link)
      let flood = "printf '\\n%s ' \"$helix_mark\"; head -c 200000000 /dev/zero"
      do {
        _ = try await link.run(
          RemoteRequest(command: flood, effect: .query, limit: .seconds(200)))
      } catch SSHError.commandTimedOut {
        Issue.record("the command did not finish")
      } catch is SSHError {}
      expectGrowth(since: before, below: 64_000_000)
      await link.close()
    }
  }
}
