import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

// Each test runs in its own process, so that the memory, threads and descriptors of other tests are not counted.
@Suite(
  "resource limits with malicious peers", .tags(.live), .serialized,
  .enabled(if: HostileServer.isAvailable, "python3 with cryptography is not installed"),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(3)))
struct HostileResourceTests {
  @Test(
    "memory stays bounded when the server sends endless data",
    arguments: cases(
      ["window-ignored"], long: ["ignore-flood", "question-flood", "noise-flood", "crumb-flood"]))
  func flood(_ scenario: String) async {
    await #expect(processExitsWith: .success) { [scenario] in
      try await expectBoundedMemory(scenario)
    }
  }

  @Test("memory stays bounded for very large command output", .long, arguments: [false, true])
  func largeOutput(_ isQuery: Bool) async {
    await #expect(processExitsWith: .success) { [isQuery] in
      let server = try SSHServer()
      let link = peerLink(try server.settings(through: server.port))
      let size = 200_000_000
      let before = try await baselineMemory(link)
      let result = try await link.run(
        RemoteRequest(
          command: "head -c \(size) /dev/zero; head -c \(size / 10) /dev/zero >&2; exit 4",
          effect: isQuery ? .query : .change, limit: .seconds(120)))
      #expect(result.status == 4)
      #expect(result.output.isTruncated)
      #expect(result.errors.isTruncated)
      #expect(result.output.text.utf8.count == SSHSession.outputLimit)
      expectGrowth(since: before, below: 64_000_000)
      await link.close()
    }
  }

  @Test("memory stays bounded for very large login shell output", .long)
  func largeLoginShellOutput() async {
    await #expect(processExitsWith: .success) {
      let noise = "head -c 40000000 /dev/zero; head -c 40000000 /dev/zero >&2"
      let server = try SSHServer(
        config: ["ForceCommand \(noise); eval \"$SSH_ORIGINAL_COMMAND\""])
      let relay = try FaultRelay(to: server.address, port: server.port)
      let link = peerLink(try server.settings(through: relay.port))
      _ = try await link.liveSession()
      let before = ResourceUsage.peakResidentBytes
      let result = try await link.run(RemoteRequest(command: "echo in", limit: .seconds(120)))
      #expect(result.output.text == "in\n")
      #expect(relay.traffic.toClient > 80_000_000)
      expectGrowth(since: before, below: 32_000_000)
      await link.close()
    }
  }

  @Test("broken connections leak no descriptors, threads or memory", .long)
  func leaks() async {
    await #expect(processExitsWith: .success) {
      let hostile = try HostileServer()
      let server = try SSHServer(config: ["MaxStartups 1000", "LogLevel QUIET"])
      try await openFailingConnections(hostile, server, count: 100)
      let before = try await settledResourceUsage(atMost: 0)
      try await openFailingConnections(hostile, server, count: 200)
      let after = try await settledResourceUsage(atMost: before.descriptors)
      #expect(after.descriptors <= before.descriptors)
      #expect(after.threads <= before.threads + 4)
      // A libssh2 session takes 60 KB, so leaking all 200 sessions would add 12 MB.
      #expect(after.residentBytes - before.residentBytes < 6_000_000)
    }
  }
}

/// Runs a scenario in which the server floods the client, and expects bounded memory growth.
func expectBoundedMemory(_ scenario: String) async throws {
  let hostile = try HostileServer()
  let honest = peerLink(try hostile.settings("honest"))
  let before = try await baselineMemory(honest)
  await honest.close()
  let link = peerLink(try hostile.settings(scenario, login: .seconds(3)))
  await #expect(throws: SSHError.self) {
    _ = try await link.run(RemoteRequest(command: "true", limit: .seconds(3)))
  }
  expectGrowth(since: before, below: 64_000_000)
  await link.close()
}

/// Expects peak memory use to have grown by less than `limit` bytes.
func expectGrowth(since before: Int, below limit: Int) {
  let growth = ResourceUsage.peakResidentBytes - before
  #expect(growth < limit, "\(growth / 1_000_000) MB")
}

/// Runs a warm-up command and returns the peak memory use as a baseline.
func baselineMemory(_ link: HostLink) async throws -> Int {
  _ = try await link.run(RemoteRequest(command: "true", limit: .seconds(60)))
  return ResourceUsage.peakResidentBytes
}

/// Opens `count` connections that fail, cycling through the failure scenarios.
private func openFailingConnections(
  _ hostile: HostileServer, _ server: SSHServer, count: Int
) async throws {
  let scenarios = [
    "silent-after-kexinit", "wrong-signature", "wrong-mac", "rude-goodbye", "rude-refusal",
    "closed-at-once", "silent-after-exec", "goodbye-in-use", "garbage-after-login",
    "rude-algorithms",
  ]
  try await concurrently(0..<count) { index in
    let limit = Duration.milliseconds(500)
    var settings = try hostile.settings(scenarios[index % scenarios.count], login: limit)
    var relay: FaultRelay?
    if index.isMultiple(of: 2) {
      let cut = try FaultRelay(
        to: server.address, port: server.port, .cut(.toClient, after: 2000 + 37 * index))
      settings = try server.settings(through: cut.port)
      relay = cut
    }
    let link = peerLink(settings)
    _ = try? await link.run(
      RemoteRequest(command: "head -c 20000 /dev/zero; cat", limit: limit))
    await link.close()
    relay?.stop()
  }
}

/// Returns the process's resource usage after it has stabilized.
private func settledResourceUsage(atMost descriptors: Int) async throws -> ResourceUsage {
  var last = ResourceUsage.now
  for _ in 0..<100 {
    try await Task.sleep(for: .milliseconds(100))
    let now = ResourceUsage.now
    if now.descriptors <= descriptors { return now }
    if descriptors == 0, now.descriptors == last.descriptors, now.threads == last.threads {
      return now
    }
    last = now
  }
  return last
}
