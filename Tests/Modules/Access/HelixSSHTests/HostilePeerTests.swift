import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

/// A protocol violation and the error that it must cause.
struct HostileCase: Sendable, CustomTestStringConvertible {
  let scenario: String
  /// The command timeout.
  ///
  /// The default is long, because most scenarios must fail without timing out.
  var limit = Duration.seconds(60)
  let isExpected: @Sendable (SSHError) -> Bool
  var testDescription: String { scenario }

  static let loginTimeout = Duration.seconds(20)
  static let commandTimeout = Duration.seconds(8)

  init(_ scenario: String, _ isExpected: @escaping @Sendable (SSHError) -> Bool) {
    self.scenario = scenario
    self.isExpected = isExpected
  }

  /// Expects the login to time out in the given stage.
  static func loginTimesOut(_ scenario: String, _ stage: SSHError.Stage) -> HostileCase {
    HostileCase(scenario) { $0 == .timedOut(stage, after: loginTimeout) }
  }

  /// Expects the command to time out.
  static func commandTimesOut(_ scenario: String) -> HostileCase {
    var slow = HostileCase(scenario) {
      [.commandTimedOut(after: commandTimeout), .timedOut(.open, after: commandTimeout)].contains(
        $0)
    }
    slow.limit = commandTimeout
    return slow
  }

  /// Expects a libssh2 error, or a disconnect in one of the given stages.
  static func connectionFails(_ scenario: String, _ stages: Set<SSHError.Stage>) -> HostileCase {
    HostileCase(scenario) { error in
      switch error {
      case .libssh2: true
      case .disconnected(let stage, _): stages.contains(stage)
      default: false
      }
    }
  }
}

@Suite(
  "a malicious server", .tags(.live),
  .enabled(if: HostileServer.isAvailable, "python3 with cryptography is not installed"),
  .timeLimit(.minutes(2)))
struct HostilePeerTests {
  /// Runs a command and returns its result or error, leaving the link open.
  private func outcome(
    _ link: HostLink, _ command: String = "echo in", input: RemoteInput = .nothing,
    limit: Duration = HostileCase.commandTimeout
  ) async throws -> Result<RemoteResult, SSHError> {
    do {
      return .success(
        try await link.run(RemoteRequest(command: command, input: input, limit: limit)))
    } catch let error as SSHError {
      return .failure(error)
    }
  }

  private func link(_ scenario: String) throws -> HostLink {
    peerLink(try HostileServer.shared.get().settings(scenario, login: HostileCase.loginTimeout))
  }

  @Test(
    "runs commands when the test server behaves normally", arguments: ["honest", "other-channel"])
  func normalServer(_ scenario: String) async throws {
    let link = try link(scenario)
    let input = [UInt8](repeating: 7, count: 3_000_000)
    let result = try await outcome(
      link, "wc -c; echo err >&2; exit 3", input: .bytes(input), limit: .seconds(60)
    ).get()
    #expect(result.status == 3)
    #expect(result.output.text.contains("3000000"))
    #expect(result.errors.text == "err\n")
    await link.close()
  }

  private static let timeouts: [HostileCase] = [
    .loginTimesOut("silent-within-greeting", .greet),
    .loginTimesOut("silent-after-greeting", .exchangeKeys),
    .loginTimesOut("silent-within-kexinit", .exchangeKeys),
    .loginTimesOut("silent-after-kexinit", .exchangeKeys),
    .loginTimesOut("silent-after-newkeys", .exchangeKeys),
    .loginTimesOut("silent-after-service", .logIn),
    .loginTimesOut("silent-before-last-word", .logIn),
    .commandTimesOut("silent-after-login"),
    .commandTimesOut("silent-after-open"),
    .commandTimesOut("silent-after-exec"),
    .commandTimesOut("window-never-opened"),
    .commandTimesOut("never-closed"),
  ]

  private static let failures: [HostileCase] = [
    .connectionFails("wrong-signature", [.exchangeKeys]),
    .connectionFails("wrong-mac", [.exchangeKeys, .logIn]),
    .connectionFails("huge-packet", [.exchangeKeys]),
    .connectionFails("empty-packet", [.exchangeKeys]),
    .connectionFails("garbage-after-login", [.run]),
    HostileCase("closed-at-once") { if case .notStarted = $0 { true } else { false } },
    HostileCase("rude-greeting") { if case .notSSH = $0 { true } else { false } },
    HostileCase("rude-algorithms") { if case .noCommonAlgorithm = $0 { true } else { false } },
    HostileCase("rude-goodbye") {
      if case .disconnected(.exchangeKeys, .some) = $0 { true } else { false }
    },
    HostileCase("rude-banner") { if case .loginRefused = $0 { true } else { false } },
    HostileCase("rude-refusal") { if case .channelRefused = $0 { true } else { false } },
    HostileCase("rude-shell") { if case .notStarted = $0 { true } else { false } },
    HostileCase("goodbye-in-use") {
      if case .disconnected(.run, .some) = $0 { true } else { false }
    },
  ]

  @Test(
    "each protocol violation fails with the expected error",
    arguments: sampled(timeouts) + failures)
  func protocolViolation(_ testCase: HostileCase) async throws {
    let link = try link(testCase.scenario)
    do {
      let result = try await outcome(link, "cat", limit: testCase.limit).get()
      if result.output.markerPayload == nil {
        throw SSHError.notStarted(
          status: result.status, lines: result.errors.preambleLines + result.output.preambleLines)
      }
      Issue.record("unexpected success: \(result.output.text)")
    } catch let error as SSHError {
      #expect(testCase.isExpected(error), "\(error)")
      expectNoControlCharacters(error.diagnostic(await link.settings, command: "cat"))
    }
    await link.close()
  }

  /// Expects that no control characters from the server appear in a diagnostic.
  private func expectNoControlCharacters(_ diagnostic: Diagnostic) {
    let words =
      [diagnostic.summary, diagnostic.reason, diagnostic.remedy?.text].compactMap(\.self)
      + (diagnostic.evidence?.lastLines ?? [])
    for text in words {
      let isClean = text.unicodeScalars.allSatisfy { $0.properties.generalCategory != .control }
      #expect(isClean, "\(text.debugDescription)")
    }
  }

  @Test("a changed host key closes the connection before authentication")
  func changedKey() async throws {
    let folder = try ScratchFolder()
    _ = try makeKey(in: folder, "other")
    var settings = try HostileServer.shared.get().settings("honest")
    settings.userKnownHostsFiles = [
      try folder.write("hostile \(folder.text(of: "other.pub"))", to: "known_hosts")
    ]
    let link = peerLink(settings)
    let error = await #expect(throws: SSHError.self) { _ = try await link.liveSession() }
    guard case .hostKey(.changed(let shown, _, let known)) = error else {
      Issue.record("\(error as Any)")
      return
    }
    #expect(known.map(\.key.fingerprint) != [shown.fingerprint])
    await link.close()
  }

  @Test("a command times out if the SSH channel window never opens, and later commands still run")
  func windowNeverOpened() async throws {
    let link = try link("window-never-opened")
    let input = RemoteInput.bytes([UInt8](repeating: 1, count: 8_000_000))
    for _ in 1...2 {
      guard case .failure(.commandTimedOut) = try await outcome(link, "cat", input: input) else {
        Issue.record("the command did not time out")
        return
      }
    }
    await link.close()
  }

  @Test("an unanswered request times out without delaying other hosts")
  func unansweredRequest() async throws {
    let (stuck, good) = (try link("silent-after-open"), try link("honest"))
    let first = Task { try await outcome(stuck, limit: .seconds(3)) }
    let second = Task { try await outcome(stuck, limit: .seconds(8)) }
    #expect(try await outcome(good, limit: .seconds(60)).get().output.text == "in\n")
    guard case .failure = try await first.value, case .failure = try await second.value else {
      Issue.record("an unanswered command succeeded")
      return
    }
    await stuck.close()
    await good.close()
  }

  @Test(
    "closing the connection aborts a running command even if the server has stalled",
    arguments: ["silent-after-open", "silent-after-exec", "window-never-opened"])
  func close(_ scenario: String) async throws {
    let events = EventLog()
    let link = peerLink(try HostileServer.shared.get().settings(scenario), report: events.add)
    let input = RemoteInput.bytes([UInt8](repeating: 1, count: 1_000_000))
    let task = Task { try await outcome(link, "cat", input: input, limit: .seconds(600)) }
    #expect(await eventually { events.count { $0 == .requested("peer") } > 0 })
    await link.close()
    guard case .failure(.closed) = try await task.value else {
      Issue.record("\(try await task.value)")
      return
    }
  }
}
