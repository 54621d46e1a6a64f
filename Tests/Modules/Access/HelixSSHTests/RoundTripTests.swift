import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "round trips on a high-latency connection", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct RoundTripTests {
  /// Input costs an extra round trip, because sshd accepts no input until the command has started.
  @Test(
    "the first query takes two round trips (three with input), and later queries take one",
    arguments: [false, true])
  func queryRoundTrips(hasInput: Bool) async throws {
    let limits = [7, hasInput ? 3 : 2, 1, 1]
    let roundTrips = try await minimumCounts(limits) {
      let server = try SSHServer()
      let relay = try FaultRelay(to: server.address, port: server.port, .delay(.milliseconds(50)))
      let link = peerLink(try server.settings(through: relay.port))
      _ = try await link.liveSession()
      var counts = [relay.traffic.roundTrips]
      for number in 0..<3 {
        let script = "uname; echo \(number); cat /etc/os-release"
        let result = try await link.run(
          RemoteRequest(
            command: hasInput ? "sh -s" : script,
            input: hasInput ? .bytes(Array(script.utf8)) : .nothing, effect: .query,
            limit: .seconds(30)))
        #expect(result.output.text.contains("Linux\n\(number)\n"))
        counts.append(relay.traffic.roundTrips - counts.reduce(0, +))
      }
      #expect(relay.traffic.connections == 1)
      await link.close()
      return counts
    }
    #expect(zip(roundTrips, limits).allSatisfy { $0 <= $1 }, "\(roundTrips) exceeds \(limits)")
  }

  /// The query is sent on stdin to match `plan`, whose script contains a secret key.
  ///
  /// This costs an extra round trip, but our login needs fewer round trips than OpenSSH's login.
  @Test("logging in and running a query takes no more round trips than OpenSSH")
  func comparedWithOpenSSH() async throws {
    let ours = try await minimumCounts([8]) {
      let server = try SSHServer()
      let relay = try FaultRelay(to: server.address, port: server.port, .delay(.milliseconds(50)))
      let link = peerLink(try server.settings(through: relay.port))
      let asked = try await link.run(
        RemoteRequest(
          command: "sh -s", input: .bytes(Array("echo said".utf8)), effect: .query,
          limit: .seconds(30)))
      #expect(asked.output.text == "said\n")
      await link.close()
      return [relay.traffic.roundTrips]
    }
    // Use the maximum of several runs. Under load, the relay may count two separate ssh writes as one round trip.
    let theirs = try (0..<4).map { _ in try openSSHRoundTrips() }
    #expect(ours[0] <= theirs.max() ?? 0, "\(ours), OpenSSH: \(theirs)")
  }

  /// Counts the round trips that OpenSSH needs to run a command.
  ///
  /// The count covers the login, plus two round trips to open a channel and start the command.
  private func openSSHRoundTrips() throws -> Int {
    let server = try SSHServer()
    let relay = try FaultRelay(to: server.address, port: server.port, .delay(.milliseconds(50)))
    let known = try server.folder.write(
      "[127.0.0.1]:\(relay.port) \(server.publicKey())\n", to: "known_hosts_of_ssh")
    let printed = try runLocally(
      SSHClient.program, "-F", "none", "-i", server.userKey, "-o", "IdentitiesOnly=yes", "-o",
      "UserKnownHostsFile=\(known)", "-p", "\(relay.port)", "127.0.0.1", "echo said")
    #expect(printed == "said\n")
    return relay.traffic.roundTrips
  }

  /// Returns the element-wise minimum of up to six measurements.
  ///
  /// The minimum is the most accurate value. System load can increase a count by splitting a batch of writes, but
  /// cannot reduce it.
  private func minimumCounts(
    _ enough: [Int], of measure: () async throws -> [Int]
  ) async throws -> [Int] {
    var least = try await measure()
    for _ in 0..<5 where zip(least, enough).contains(where: { $0 > $1 }) {
      least = zip(least, try await measure()).map { min($0, $1) }
    }
    return least
  }
}
