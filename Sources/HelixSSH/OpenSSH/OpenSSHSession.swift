import Glibc

/// One connection to a host that the system's `ssh` holds: it is the master, and each command is a
/// client of its control socket.
///
/// The event loop holds the session until it is closed, so whoever makes one must close it.
actor OpenSSHSession {
  nonisolated let loop: EventLoop
  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  /// What ended the session; every operation from then on fails with it.
  private(set) var failure: SSHError?
  var folder: PrivateFolder?
  /// Commands that are running or being ended.
  var executions: [ObjectIdentifier: OpenSSHExecution] = [:]
  var tunnels: [ObjectIdentifier: OpenSSHTunnel] = [:]
  /// Sessions of the master that are open or being opened.
  var channels = 0
  /// How many the server lets us have: sshd's default is ten, and one is left free to end commands.
  var channelLimit = 9
  var slotQueue: [CheckedContinuation<Void, Never>] = []

  let settings: SSHSettings
  let environment: OpenSSHEnvironment
  /// Set if the master outlives the session.
  let persistence: Persistence?
  /// The connection to a persistent master that keeps it from expiring.
  var lease: (socket: ControlSocket, watch: EventLoop.WatchID?)?
  /// The `ssh` that this session started; with `persistence` it exits after the login.
  var master: ChildProcess?
  /// The master ends when this end of a pipe is closed, also when we are killed.
  var lifeline: Int32 = -1
  /// Open as long as the login goes on.
  var login: Promise<Void>?
  var loginTimer: Timers.ID?
  let abandonedCommands = AbandonedCommands()
  var askPassServer: AskPassServer?
  var askPassWatch: EventLoop.WatchID?
  /// Questions that a person has not answered yet.
  var openQuestions = 0
  var asking: [Task<Void, Never>] = []
  var isTouchTold = false
  private var isClosing = false
  let onTouch: @Sendable (String) -> Void

  /// `onTouch` is called with the name of a key that waits to be touched.
  init(
    _ settings: SSHSettings, loop: EventLoop,
    environment: OpenSSHEnvironment = .current, persistence: Persistence? = nil,
    onTouch: @escaping @Sendable (String) -> Void = { _ in }
  ) {
    self.settings = settings
    self.loop = loop
    var environment = environment
    // Its messages are understood in this language.
    environment["LC_ALL"] = "C"
    self.environment = environment
    self.persistence = persistence
    self.onTouch = onTouch
  }

  /// The master's control socket, once it has been started.
  var socketPath: String? { persistence?.master.socket ?? folder?.socket }

  /// What the master may send along with commands; only where an argument asks for it.
  var sentVariables: [String] {
    InventoryArguments.sendVariables(settings.openSSHArguments) ? environment.lines : []
  }
}

// MARK: - The end

extension OpenSSHSession {
  /// What a master gets for saying goodbye.
  private static let terminationTimeout = Duration.seconds(3)

  /// Ends the session's usefulness: all that wait, and all that come, get this error.
  func fail(_ error: SSHError) {
    guard failure == nil else { return }
    failure = error
    login?.settle(.failure(error))
    for execution in executions.values { execution.wake() }
    for tunnel in tunnels.values { end(tunnel) }
    wakeSlots()
  }

  /// Ends the master, unless it is persistent, and removes its files; later calls do nothing.
  func close() async {
    guard !isClosing else { return }
    isClosing = true
    if failure == nil { await abandonedCommands.wait(on: loop) }
    let wasUsable = failure == nil && login == nil
    fail(.closed)
    await closeAskPass()
    if wasUsable, persistence == nil { await sayGoodbye() }
    releaseLease()
    cutLifeline()
    if let master, await master.ended(within: Self.terminationTimeout) == nil {
      master.end()
      _ = await master.ended(within: Self.terminationTimeout)
    }
    if let folder { await blocking { folder.remove() } }
  }

  /// Asks the master to end, which it notices at once, while it may overlook a signal for seconds.
  private func sayGoodbye() async {
    guard let folder, let socket = ControlSocket(folder.socket) else { return }
    defer { socket.close() }
    guard socket.send(ControlProtocol.terminateRequest(), streams: []) else { return }
    _ = await master?.ended(within: Self.terminationTimeout)
  }

  /// Lets the master end, as our own death would.
  func cutLifeline() {
    if lifeline >= 0 { Glibc.close(lifeline) }
    lifeline = -1
  }

  /// Waits until the master's end has shown, if it is ending.
  func awaitLoss() async {
    guard persistence != nil else {
      _ = await master?.ended(within: .seconds(1))
      return
    }
    for _ in 0..<100 where failure == nil { try? await Task.sleep(for: .milliseconds(10)) }
  }

  /// Frees waiting for a channel slot.
  func wakeSlots() { slotQueue.resumeAll() }
}
