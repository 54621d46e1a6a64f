private import CLibSSH2
import Glibc

/// One SSH connection: every libssh2 call of it happens here, on its event loop's thread.
///
/// The event loop holds the session until it is closed, so whoever makes one must close it.
actor SSHSession {
  nonisolated let loop: EventLoop
  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  let transport: Transport
  var stage = SSHError.Stage.greet
  /// What ended the session; every operation from then on fails with it.
  private(set) var failure: SSHError?
  /// The libssh2 session, until it is freed.
  private(set) var handle: OpaquePointer?
  /// What we ask for, to tell what a server lacks.
  var ours: Greeting.Offer = [:]
  /// The agent in use during login, so that a failure can end the wait for it.
  var agent: AgentConnection?
  /// A signature in the making, which may wait for a person.
  var signing: Task<Void, Never>?
  /// How long the login may still take.
  var deadline: Deadline?
  /// Commands and tunnels under way.
  var working = 0
  /// Shells that are kept open for queries, each on a channel.
  var shells: [PersistentShell] = []
  /// Channels that are open or being opened.
  var channels = 0
  /// How many channels the server lets us have; sshd's default is ten.
  var channelLimit = 10
  var slotQueue: [CheckedContinuation<Void, Never>] = []

  private var watch: EventLoop.WatchID?
  private var parked: [CheckedContinuation<Void, Never>] = []
  private var isGateTaken = false
  private var gateQueue: [CheckedContinuation<Void, Never>] = []
  private var keepAliveTimer: Timers.ID?
  private var isClosing = false
  let abandonedCommands = AbandonedCommands()
  private let proxy: ChildProcess?

  /// Takes over a connected, non-blocking socket, and the program that carries its bytes.
  init(descriptor: Int32, loop: EventLoop, proxy: ChildProcess? = nil) {
    self.loop = loop
    self.proxy = proxy
    transport = Transport(descriptor: descriptor)
  }

  /// `libssh2_init` is not thread-safe; a `static let` runs once.
  static let isLibraryReady = libssh2_init(0) == 0

  /// Makes the libssh2 session and starts to listen to the socket.
  func begin() throws(SSHError) {
    guard Self.isLibraryReady, let handle = libssh2_session_init_ex(nil, nil, nil, nil) else {
      throw .libssh2(operation: "start libssh2", code: -6, detail: "out of memory")
    }
    self.handle = handle
    libssh2_session_set_blocking(handle, 0)
    transport.attach(to: handle)
    watch = loop.watch(transport.descriptor) { readiness in
      self.assumeIsolated { $0.socketReady(readiness) }
    }
    if watch == nil { throw .unreachable([]) }
  }
}

// MARK: - Driving libssh2

extension SSHSession {
  /// What one try of a libssh2 call came to.
  enum Step<Value: Sendable> {
    case done(Value)
    /// It cannot go on before the socket, or somebody else's call, has moved something.
    case again
    case failed(Int32)
  }

  /// Bytes that may come for nobody, for each that works with the session.
  ///
  /// libssh2 keeps packets that nobody has asked for, without end. What channels may have in flight
  /// is bounded by their windows, and they are read from again and again.
  private static let unclaimedLimit = 4 * 1024 * 1024

  /// Repeats a step until it is done, parked in between until something has moved.
  ///
  /// Steps are synchronous, so no two libssh2 calls ever overlap. A call may read packets meant for
  /// another one, and the socket does not become readable again for them: whoever moved bytes
  /// wakes all others.
  func drive<Value: Sendable>(
    _ operation: String, _ step: (OpaquePointer) throws(SSHError) -> Step<Value>
  ) async throws(SSHError) -> Value {
    while true {
      let handle = try usableHandle()
      transport.beginTurn()
      let outcome = try step(handle)
      // What was read beside a loss is not the whole.
      if let failure { throw failure }
      switch outcome {
      case .done(let value):
        transport.claim()
        wakeAll()
        return value
      case .failed(let code):
        wakeAll()
        throw error(of: code, in: operation)
      case .again:
        if transport.unclaimed > Self.unclaimedLimit * (1 + working) {
          fail(.flooded(bytes: transport.unclaimed))
        }
        if transport.hasReceived { wakeAll() }
        if transport.hasMore { await Task.yield() } else { await park() }
      }
    }
  }

  /// The same for calls that return zero, `EAGAIN` or an error.
  func driveCode(
    _ operation: String, _ call: (OpaquePointer) -> Int32
  ) async throws(SSHError) {
    try await drive(operation) { handle throws(SSHError) -> Step<Void> in
      switch call(handle) {
      case 0...: .done(())
      case LIBSSH2_ERROR_EAGAIN: .again
      case let code: .failed(code)
      }
    }
  }

  /// Runs requests that wait for a reply one at a time: libssh2 keeps their state in the session.
  func gated<Value: Sendable>(
    _ body: () async throws(SSHError) -> Value
  ) async throws(SSHError) -> Value {
    while isGateTaken { await withCheckedContinuation { gateQueue.append($0) } }
    isGateTaken = true
    defer {
      isGateTaken = false
      if !gateQueue.isEmpty { gateQueue.removeFirst().resume() }
    }
    return try await body()
  }

  private func usableHandle() throws(SSHError) -> OpaquePointer {
    if let failure { throw failure }
    guard let handle else { throw .closed }
    return handle
  }

  private func park() async {
    await withCheckedContinuation { parked.append($0) }
  }

  /// Lets every parked operation try again.
  func wakeAll() { parked.resumeAll() }

  private func socketReady(_ readiness: EventLoop.Readiness) {
    transport.noteReady(readiness)
    // With nobody reading, the end of the connection must show by itself.
    if readiness.contains(.hangup), stage == .run, working == 0 {
      fail(.disconnected(.run, said: nil))
    }
    wakeAll()
  }
}

// MARK: - The end

extension SSHSession {
  /// Ends the session's usefulness: all that wait, and all that come, get this error.
  func fail(_ error: SSHError) {
    guard failure == nil else { return }
    failure = error
    transport.seal()
    agent?.abort()
    signing?.cancel()
    wakeAll()
    wakeSlots()
  }

  /// Says goodbye if the session still works, and frees everything; later calls do nothing.
  func close() async {
    guard !isClosing else { return }
    isClosing = true
    if failure == nil { await abandonedCommands.wait(on: loop) }
    if let keepAliveTimer { loop.cancel(keepAliveTimer) }
    if let handle, failure == nil, stage == .run {
      let byApplication: Int32 = 11
      libssh2_session_disconnect_ex(handle, byApplication, "done", "")
      transport.flush()
    }
    fail(.closed)
    release()
  }

  private func release() {
    if let watch { loop.unwatch(transport.descriptor, watch) }
    watch = nil
    if let handle {
      self.handle = nil
      // The transport is sealed, so this cannot wait for the far side.
      var tries = 0
      while libssh2_session_free(handle) == LIBSSH2_ERROR_EAGAIN, tries < 100 { tries += 1 }
    }
    Glibc.close(transport.descriptor)
    proxy?.end()
  }

  /// Frees waiting for a channel slot.
  func wakeSlots() { slotQueue.resumeAll() }
}

// MARK: - Staying alive

extension SSHSession {
  /// Asks the server for a sign of life every so often, and gives up when none comes.
  func keepAlive(every interval: Duration, giveUpAfter count: Int) {
    guard interval > .zero, let handle else { return }
    libssh2_keepalive_config(handle, 1, UInt32(interval.components.seconds))
    scheduleKeepAlive(interval, count)
  }

  private func scheduleKeepAlive(_ interval: Duration, _ count: Int) {
    keepAliveTimer = loop.schedule(after: interval) { [weak self] in
      self?.assumeIsolated { $0.checkLife(interval, count) }
    }
  }

  private func checkLife(_ interval: Duration, _ count: Int) {
    guard failure == nil, let handle else { return }
    let silence = ContinuousClock.now - transport.lastHeard
    if silence > interval * (count + 1) {
      fail(.keepaliveTimeout(silence))
      return
    }
    var next: Int32 = 0
    libssh2_keepalive_send(handle, &next)
    scheduleKeepAlive(interval, count)
  }
}

/// Cancelled commands that may still run on the host: a session does not
/// end before they do.
final class AbandonedCommands {
  /// How long the end of a session waits: as long as the host needs to end what does not heed a
  /// gentle word.
  private static let limit = Duration.seconds(8)

  private var leaving = 0
  private var end: Promise<Void>?

  /// Notes that a command was given up, and must be ended on the host.
  func begin() { leaving += 1 }

  /// Notes that nothing is left of a command that was given up.
  func finish() {
    leaving -= 1
    if leaving == 0 { end?.settle(.success(())) }
  }

  /// Waits until the host has ended what was given up, but not for ever.
  func wait(on loop: EventLoop) async {
    guard leaving > 0 else { return }
    let end = Promise<Void>()
    self.end = end
    try? await end.value(within: Self.limit, on: loop, otherwise: .success(()))
  }
}

// What a libssh2 code means, which only the whole state of the connection tells.

extension SSHSession {
  /// The error behind a libssh2 code, from all that is known about the connection.
  func error(of code: Int32, in operation: String) -> SSHError {
    if let failure { return failure }
    let greeting = transport.greeting
    if greeting.version == nil, let said = greeting.said { return .notSSH(said: said) }
    if let offer = greeting.offer, stage == .greet || stage == .exchangeKeys,
      let mismatch = AlgorithmMismatch(offer: offer, ours: ours)
    {
      return .noCommonAlgorithm(mismatch)
    }
    let isCut = [
      LIBSSH2_ERROR_SOCKET_DISCONNECT, LIBSSH2_ERROR_SOCKET_RECV, LIBSSH2_ERROR_SOCKET_SEND,
      LIBSSH2_ERROR_BANNER_SEND, LIBSSH2_ERROR_BANNER_RECV,
    ].contains(code)
    if isCut || transport.failure != 0
      || transport.isHungUp && code != LIBSSH2_ERROR_AUTHENTICATION_FAILED
    {
      let error = SSHError.disconnected(stage, said: transport.disconnectMessage)
      fail(error)
      return error
    }
    let error = SSHError.libssh2(operation: operation, code: code, detail: lastMessage())
    // libssh2 drops a packet that was changed on its way, and would go on with the next one.
    let isSpoiled = [
      LIBSSH2_ERROR_INVALID_MAC, LIBSSH2_ERROR_DECRYPT, LIBSSH2_ERROR_OUT_OF_BOUNDARY,
    ].contains(code)
    if isSpoiled { fail(error) }
    return error
  }

  func lastMessage() -> String {
    guard let handle else { return "" }
    var text: UnsafeMutablePointer<CChar>?
    var count: Int32 = 0
    libssh2_session_last_error(handle, &text, &count, 0)
    guard let text, count > 0 else { return "" }
    return printable(UnsafeRawBufferPointer(start: text, count: Int(count)))
  }
}
