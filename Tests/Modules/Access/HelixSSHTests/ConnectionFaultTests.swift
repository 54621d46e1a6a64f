import Foundation
import HelixModel
import Testing

@testable import HelixSSH

@Suite(
  "dropped, stalled and corrupted connections to a real sshd", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(3)))
struct ConnectionFaultTests {
  /// A command with known output and a distinctive exit status.
  private static let command = "head -c 60000 /dev/zero | tr '\\0' x; echo said >&2; exit 7"

  /// The byte offset of the end of each stage, measured in a fault-free session.
  private struct StageOffsets {
    var greetingEnd = 0
    var keyExchangeEnd = 0
    var loginEnd = 0
    var end = 0
    var clientByteCount = 0
  }

  let server: SSHServer

  init() throws { server = try SSHServer(config: ["MaxStartups 1000", "LogLevel QUIET"]) }

  private func startRelay(_ fault: FaultRelay.Fault) throws -> FaultRelay {
    try FaultRelay(to: server.address, port: server.port, fault)
  }

  private func measureStageOffsets() async throws -> StageOffsets {
    let relay = try startRelay(.none)
    let link = peerLink(try server.settings(through: relay.port))
    _ = try await link.liveSession()
    // Wait for the additional messages that sshd sends right after the login.
    try await Task.sleep(for: .milliseconds(500))
    var offsets = StageOffsets()
    offsets.loginEnd = relay.traffic.toClient
    _ = try await link.run(request(limit: .seconds(30)))
    (offsets.end, offsets.clientByteCount) = (relay.traffic.toClient, relay.traffic.toServer)
    let plain = relay.traffic.handshakeBytes
    offsets.greetingEnd = try #require(plain.firstIndex(of: UInt8(ascii: "\n"))) + 1
    offsets.keyExchangeEnd = try endOfPlainPackets(plain, from: offsets.greetingEnd)
    await link.close()
    return offsets
  }

  /// Returns the offset after the NEWKEYS packet, where encryption starts.
  private func endOfPlainPackets(_ bytes: [UInt8], from start: Int) throws -> Int {
    let newKeys: UInt8 = 21
    var offset = start
    while true {
      var reader = WireReader(bytes[offset...])
      let next = reader.readByteString()
      let packet = try #require(next)
      offset += 4 + packet.count
      if try #require(packet.dropFirst().first) == newKeys { return offset }
    }
  }

  private func request(limit: Duration, isQuery: Bool = false) -> RemoteRequest {
    RemoteRequest(command: Self.command, effect: isQuery ? .query : .change, limit: limit)
  }

  /// Logs in through a faulty connection; returns the error, or nil on success.
  private func loginError(_ fault: FaultRelay.Fault, limit: Duration) async throws -> SSHError? {
    let relay = try startRelay(fault)
    let link = peerLink(try server.settings(through: relay.port, login: limit))
    do {
      _ = try await link.liveSession()
      await link.close()
      return nil
    } catch let error as SSHError {
      await link.close()
      return error
    }
  }

  /// Runs the test command through a faulty connection.
  private func run(
    _ fault: FaultRelay.Fault, limit: Duration = .seconds(30), isQuery: Bool = false
  ) async throws -> Result<RemoteResult, SSHError> {
    let relay = try startRelay(fault)
    let link = peerLink(try server.settings(through: relay.port, login: limit))
    do {
      let result = try await link.run(request(limit: limit, isQuery: isQuery))
      await link.close()
      return .success(result)
    } catch let error as SSHError {
      await link.close()
      return .failure(error)
    }
  }

  private func isComplete(_ result: RemoteResult) -> Bool {
    result.status == 7 && result.output.text == String(repeating: "x", count: 60_000)
      && result.errors.text == "said\n"
  }

  @Test("a disconnect at any point of the login reports the correct stage", .long)
  func disconnectDuringLogin() async throws {
    let offsets = try await measureStageOffsets()
    let outcomes = Lock<[Int: SSHError?]>([:])
    try await concurrently((0..<280).map { offsets.loginEnd * $0 / 280 }, atOnce: 32) { offset in
      let error = try await loginError(.cut(.toClient, after: offset), limit: .seconds(60))
      outcomes.withLock { $0[offset] = .some(error) }
    }
    try expectStages(outcomes.withLock { $0 }, offsets, atLeast: 200) { disconnectStage($0) }
  }

  /// Expects each fault during the login to be reported with the correct stage.
  ///
  /// Also expects the login to succeed if the fault occurs after the login.
  private func expectStages(
    _ outcomes: [Int: SSHError?], _ offsets: StageOffsets, atLeast count: Int,
    _ stage: (SSHError) -> SSHError.Stage?
  ) throws {
    let failed = outcomes.compactMapValues(\.self)
    let end = try #require(failed.keys.max())
    #expect(outcomes.keys.count { $0 <= end } == failed.count)
    #expect(failed.count >= count)
    // Allow extra bytes for SSH_MSG_EXT_INFO. If requested, that message arrives before the login service is accepted.
    let extensionBytes =
      Algorithms.available[.keyExchange]?.contains("ext-info-c") == true ? 320 : 0
    for (offset, error) in failed.sorted(by: { $0.key < $1.key }) {
      let stage = try #require(stage(error), "after \(offset): \(error)")
      switch offset {
      case ..<offsets.greetingEnd: #expect(stage == .greet, "after \(offset)")
      case ..<offsets.keyExchangeEnd: #expect(stage == .exchangeKeys, "after \(offset)")
      // Accept either stage here, because libssh2 requests the login service as part of its key exchange.
      case ..<(offsets.keyExchangeEnd + 200 + extensionBytes):
        #expect(stage != .greet, "after \(offset)")
      default: #expect(stage == .logIn, "after \(offset)")
      }
    }
  }

  /// Returns the stage in which a connection was lost.
  private func disconnectStage(_ error: SSHError?) -> SSHError.Stage? {
    switch error {
    case .disconnected(let stage, _): stage
    case .loginRefused(let attempts) where attempts.disconnectMessage != nil: .logIn
    default: nil
    }
  }

  @Test("a disconnect during a command never returns partial output as success")
  func disconnectDuringCommand() async throws {
    let offsets = try await measureStageOffsets()
    let rest = offsets.end - offsets.loginEnd
    let losses = Lock(0)
    try await concurrently(0..<200, atOnce: 32) { index in
      let offset = offsets.loginEnd + rest * index / 200
      switch try await run(
        .cut(.toClient, after: offset), isQuery: index.isMultiple(of: 10))
      {
      case .success(let result): #expect(isComplete(result), "cut after \(offset)")
      case .failure(let error):
        #expect(disconnectStage(error) == .run, "cut after \(offset): \(error)")
        losses.withLock { $0 += 1 }
      }
    }
    #expect(losses.withLock { $0 } > 150)
  }

  @Test("detects a disconnect while sending to the server")
  func disconnectWhileSending() async throws {
    let offsets = try await measureStageOffsets()
    try await concurrently((0..<60).map { offsets.clientByteCount * $0 / 60 }, atOnce: 32) {
      offset in
      switch try await run(.cut(.toServer, after: offset)) {
      case .success(let result): #expect(isComplete(result), "cut after \(offset)")
      case .failure(let error):
        #expect(disconnectStage(error) != nil, "cut after \(offset): \(error)")
      }
    }
  }

  @Test("a stall at any point of the login times out and reports the correct stage", .long)
  func stallDuringLogin() async throws {
    let offsets = try await measureStageOffsets()
    let limit = Duration.seconds(10)
    let outcomes = Lock<[Int: SSHError?]>([:])
    try await concurrently((0..<80).map { offsets.loginEnd * $0 / 80 }, atOnce: 80) { offset in
      let error = try await loginError(.stall(.toClient, after: offset), limit: limit)
      outcomes.withLock { $0[offset] = .some(error) }
    }
    try expectStages(outcomes.withLock { $0 }, offsets, atLeast: 50) { error in
      if case .timedOut(let stage, limit) = error { stage } else { nil }
    }
  }

  @Test("a command times out if its connection stalls", .long)
  func stallDuringCommand() async throws {
    let offsets = try await measureStageOffsets()
    let rest = offsets.end - offsets.loginEnd
    let limit = Duration.seconds(10)
    try await concurrently((0..<32).map { offsets.loginEnd + rest * $0 / 32 }, atOnce: 32) {
      offset in
      switch try await run(.stall(.toClient, after: offset), limit: limit) {
      case .success(let result): #expect(isComplete(result), "stalled after \(offset)")
      case .failure(.commandTimedOut(limit)), .failure(.timedOut(.open, limit)): break
      case .failure(let error): Issue.record("stalled after \(offset): \(error)")
      }
    }
  }

  @Test(
    "a bit flipped in transit never produces a wrong command result", .long,
    arguments: [FaultRelay.Direction.toClient, .toServer])
  func corruption(_ direction: FaultRelay.Direction) async throws {
    let offsets = try await measureStageOffsets()
    let end = direction == .toClient ? offsets.end : offsets.clientByteCount
    try await concurrently((0..<80).map { end * $0 / 80 }, atOnce: 80) { offset in
      let outcome = try await run(.corrupt(direction, at: offset), limit: .seconds(10))
      guard case .success(let result) = outcome else { return }
      #expect(isComplete(result), "corrupted at \(offset)")
    }
  }

  @Test("the login times out when the server sends one byte at a time")
  func byteByByteLogin() async throws {
    let limit = Duration.seconds(2)
    let error = try await loginError(.trickle(every: .milliseconds(20)), limit: limit)
    guard case .timedOut(_, limit) = error else {
      Issue.record("\(error as Any)")
      return
    }
  }

  @Test("a command times out even if it keeps producing output")
  func slowCommand() async throws {
    let link = peerLink(try server.settings(through: server.port))
    let limit = Duration.seconds(1)
    await #expect(throws: SSHError.commandTimedOut(after: limit)) {
      _ = try await link.run(
        RemoteRequest(command: "while :; do printf x; sleep 0.05; done", limit: limit))
    }
    let next = try await link.run(RemoteRequest(command: "echo on", limit: .seconds(30)))
    #expect(next.output.text == "on\n")
    await link.close()
  }
}
