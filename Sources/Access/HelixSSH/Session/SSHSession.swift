private import CLibSSH2
import Glibc

/// An SSH connection that makes all its libssh2 calls on one event loop thread.
///
/// The event loop retains the session, so the owner must call `close`.
actor SSHSession {
  nonisolated let loop: EventLoop
  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  let transport: Transport
  var stage = SSHError.Stage.greet
  /// The error that ended the session.
  ///
  /// All later operations throw this error.
  private(set) var failure: SSHError?
  /// The libssh2 session handle, or nil after it is freed.
  private(set) var handle: OpaquePointer?
  /// The algorithms that the client offered, kept for negotiation error messages.
  var clientAlgorithms: PeerGreeting.AlgorithmOffer = [:]
  /// The ssh-agent connection used during login.
  ///
  /// It is stored so that pending agent requests can be aborted if the session fails.
  var agent: AgentConnection?
  /// The task that is computing a signature.
  ///
  /// The task may be waiting for a passphrase.
  var signingTask: Task<Void, Never>?
  /// The login timeout.
  var deadline: LoginDeadline?
  /// The number of active commands and tunnels.
  var activeOperations = 0
  /// Shells that are kept open for queries, each on a channel.
  var shells: [PersistentShell] = []
  /// The number of channels that are open or opening.
  var channelCount = 0
  /// The server's channel limit; sshd's default is ten.
  var channelLimit = 10
  var slotWaiters: [CheckedContinuation<Void, Never>] = []

  private var watch: EventLoop.WatchID?
  private var suspendedTasks: [CheckedContinuation<Void, Never>] = []
  private var isRequestPending = false
  private var requestQueue: [CheckedContinuation<Void, Never>] = []
  private var keepAliveTimer: Timers.ID?
  private var isClosing = false
  let abandonedCommands = AbandonedCommands()
  private let proxy: ChildProcess?

  /// Takes ownership of a connected, non-blocking socket and its `ProxyCommand` process, if any.
  init(descriptor: Int32, loop: EventLoop, proxy: ChildProcess? = nil) {
    self.loop = loop
    self.proxy = proxy
    transport = Transport(descriptor: descriptor)
  }

  /// Whether libssh2 was initialized successfully.
  ///
  /// `libssh2_init` is not thread-safe, so a `static let` ensures that it runs only once.
  static let isLibraryReady = libssh2_init(0) == 0

  /// Creates the libssh2 session and registers the socket with the event loop.
  func createLibssh2Session() throws(SSHError) {
    guard Self.isLibraryReady, let handle = libssh2_session_init_ex(nil, nil, nil, nil) else {
      throw .libssh2(operation: "start libssh2", code: -6, detail: "out of memory")
    }
    self.handle = handle
    libssh2_session_set_blocking(handle, 0)
    transport.attach(to: handle)
    watch = loop.watch(transport.descriptor) { readiness in
      self.assumeIsolated { $0.handleSocketReadiness(readiness) }
    }
    if watch == nil { throw .unreachable([]) }
  }
}

// MARK: - Driving libssh2

extension SSHSession {
  /// The result of one attempt at a libssh2 call.
  enum Step<Value: Sendable> {
    case done(Value)
    /// The call would block.
    ///
    /// Retry it after a socket event, or after another call makes progress.
    case wouldBlock
    case failed(Int32)
  }

  /// The limit on received but unconsumed bytes, per active command or tunnel.
  ///
  /// libssh2 buffers unsolicited packets without a limit. Legitimate channel data is bounded by the window size and
  /// is read continuously.
  private static let unconsumedByteLimit = 4 * 1024 * 1024

  /// Retries a step until it completes, suspending between attempts until there is I/O progress.
  ///
  /// Steps are synchronous, so libssh2 calls never overlap. A step may read packets that belong to another operation,
  /// and that operation then gets no socket event. Therefore, all operations are woken whenever a step receives data.
  func pollUntilDone<Value: Sendable>(
    _ operation: String, _ step: (OpaquePointer) throws(SSHError) -> Step<Value>
  ) async throws(SSHError) -> Value {
    while true {
      let handle = try usableHandle()
      transport.beginStep()
      let outcome = try step(handle)
      // If the session failed during the step, the step's result may be incomplete.
      if let failure { throw failure }
      switch outcome {
      case .done(let value):
        transport.markConsumed()
        wakeAll()
        return value
      case .failed(let code):
        wakeAll()
        throw error(of: code, in: operation)
      case .wouldBlock:
        if transport.unconsumedBytes > Self.unconsumedByteLimit * (1 + activeOperations) {
          fail(.flooded(bytes: transport.unconsumedBytes))
        }
        if transport.hasReceivedData { wakeAll() }
        if transport.hasUnreadData { await Task.yield() } else { await waitForWakeUp() }
      }
    }
  }

  /// Calls `pollUntilDone` for a libssh2 function that returns zero, `EAGAIN` or an error code.
  func pollCall(
    _ operation: String, _ call: (OpaquePointer) -> Int32
  ) async throws(SSHError) {
    try await pollUntilDone(operation) { handle throws(SSHError) -> Step<Void> in
      switch call(handle) {
      case 0...: .done(())
      case LIBSSH2_ERROR_EAGAIN: .wouldBlock
      case let code: .failed(code)
      }
    }
  }

  /// Serializes requests that expect a reply, because libssh2 stores their state in the session.
  func serialized<Value: Sendable>(
    _ body: () async throws(SSHError) -> Value
  ) async throws(SSHError) -> Value {
    while isRequestPending { await withCheckedContinuation { requestQueue.append($0) } }
    isRequestPending = true
    defer {
      isRequestPending = false
      if !requestQueue.isEmpty { requestQueue.removeFirst().resume() }
    }
    return try await body()
  }

  private func usableHandle() throws(SSHError) -> OpaquePointer {
    if let failure { throw failure }
    guard let handle else { throw .closed }
    return handle
  }

  private func waitForWakeUp() async {
    await withCheckedContinuation { suspendedTasks.append($0) }
  }

  /// Resumes all operations that are suspended in `waitForWakeUp`.
  func wakeAll() { suspendedTasks.resumeAll() }

  private func handleSocketReadiness(_ readiness: EventLoop.Readiness) {
    transport.handleReadiness(readiness)
    // Fail an idle session on hangup, because no active read would detect the disconnect.
    if readiness.contains(.hangup), stage == .run, activeOperations == 0 {
      fail(.disconnected(.run, serverMessage: nil))
    }
    wakeAll()
  }
}

// MARK: - Shutdown

extension SSHSession {
  /// Fails all pending and future operations with an error.
  func fail(_ error: SSHError) {
    guard failure == nil else { return }
    failure = error
    transport.shutDown()
    agent?.abort()
    signingTask?.cancel()
    wakeAll()
    wakeSlotWaiters()
  }

  /// Closes the session and frees its resources.
  ///
  /// If the session is still usable, a disconnect message is sent first. Later calls do nothing.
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
    releaseResources()
  }

  private func releaseResources() {
    if let watch { loop.unwatch(transport.descriptor, watch) }
    watch = nil
    if let handle {
      self.handle = nil
      // The transport is shut down, so freeing the session cannot wait for the server.
      var tries = 0
      while libssh2_session_free(handle) == LIBSSH2_ERROR_EAGAIN, tries < 100 { tries += 1 }
    }
    Glibc.close(transport.descriptor)
    proxy?.terminate()
  }

  /// Resumes the tasks that are waiting for a channel slot.
  func wakeSlotWaiters() { slotWaiters.resumeAll() }
}

// MARK: - Keepalives

extension SSHSession {
  /// Sends periodic keepalives, and fails the session if the server stops responding.
  func keepAlive(every interval: Duration, maxMissed count: Int) {
    guard interval > .zero, let handle else { return }
    libssh2_keepalive_config(handle, 1, UInt32(interval.components.seconds))
    scheduleKeepAlive(interval, count)
  }

  private func scheduleKeepAlive(_ interval: Duration, _ count: Int) {
    keepAliveTimer = loop.schedule(after: interval) { [weak self] in
      self?.assumeIsolated { $0.checkKeepAlive(interval, count) }
    }
  }

  private func checkKeepAlive(_ interval: Duration, _ count: Int) {
    guard failure == nil, let handle else { return }
    let silence = ContinuousClock.now - transport.lastReceiveTime
    if silence > interval * (count + 1) {
      fail(.keepaliveTimeout(silence))
      return
    }
    var next: Int32 = 0
    libssh2_keepalive_send(handle, &next)
    scheduleKeepAlive(interval, count)
  }
}

/// Counts the cancelled commands that may still be running.
///
/// A session waits for these commands before it closes.
final class AbandonedCommands {
  /// The maximum time to wait for cleanup.
  ///
  /// It is long enough for the host to kill a command that ignores SIGTERM.
  private static let gracePeriod = Duration.seconds(8)

  private var pendingCount = 0
  private var cleanupPromise: Promise<Void>?

  /// Records that a command was abandoned and must be killed.
  func begin() { pendingCount += 1 }

  /// Records that an abandoned command has been cleaned up.
  func finish() {
    pendingCount -= 1
    if pendingCount == 0 { cleanupPromise?.settle(.success(())) }
  }

  /// Waits up to `gracePeriod` for all abandoned commands to be cleaned up.
  func wait(on loop: EventLoop) async {
    guard pendingCount > 0 else { return }
    let end = Promise<Void>()
    self.cleanupPromise = end
    try? await end.value(within: Self.gracePeriod, on: loop, otherwise: .success(()))
  }
}

// MARK: - Error mapping

extension SSHSession {
  /// Converts a libssh2 error code to an `SSHError`, based on the connection state.
  ///
  /// Also fails the session if the connection is broken.
  func error(of code: Int32, in operation: String) -> SSHError {
    if let failure { return failure }
    let greeting = transport.greeting
    if greeting.version == nil, let serverMessage = greeting.receivedText {
      return .notSSH(serverMessage: serverMessage)
    }
    if let offer = greeting.offer, stage == .greet || stage == .exchangeKeys,
      let mismatch = AlgorithmMismatch(offer: offer, ours: clientAlgorithms)
    {
      return .noCommonAlgorithm(mismatch)
    }
    let isDisconnect = [
      LIBSSH2_ERROR_SOCKET_DISCONNECT, LIBSSH2_ERROR_SOCKET_RECV, LIBSSH2_ERROR_SOCKET_SEND,
      LIBSSH2_ERROR_BANNER_SEND, LIBSSH2_ERROR_BANNER_RECV,
    ].contains(code)
    if isDisconnect || transport.failure != 0
      || transport.isHungUp && code != LIBSSH2_ERROR_AUTHENTICATION_FAILED
    {
      let error = SSHError.disconnected(stage, serverMessage: transport.disconnectMessage)
      fail(error)
      return error
    }
    let error = SSHError.libssh2(operation: operation, code: code, detail: lastErrorMessage())
    // Fail the session on a corrupted packet, because libssh2 would drop the packet and continue.
    let isCorrupted = [
      LIBSSH2_ERROR_INVALID_MAC, LIBSSH2_ERROR_DECRYPT, LIBSSH2_ERROR_OUT_OF_BOUNDARY,
    ].contains(code)
    if isCorrupted { fail(error) }
    return error
  }

  func lastErrorMessage() -> String {
    guard let handle else { return "" }
    var text: UnsafeMutablePointer<CChar>?
    var count: Int32 = 0
    libssh2_session_last_error(handle, &text, &count, 0)
    guard let text, count > 0 else { return "" }
    return printable(UnsafeRawBufferPointer(start: text, count: Int(count)))
  }
}
