import Glibc

/// An SSH connection held by an `ssh` ControlMaster process.
///
/// Each command connects to the master's control socket. The event loop retains the session, so the owner must call
/// `close`.
actor OpenSSHSession {
  nonisolated let loop: EventLoop
  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  /// The error that ended the session.
  ///
  /// All later operations throw this error.
  private(set) var failure: SSHError?
  var folder: PrivateFolder?
  /// The commands that are running or being killed.
  var executions: [ObjectIdentifier: OpenSSHExecution] = [:]
  var tunnels: [ObjectIdentifier: OpenSSHTunnel] = [:]
  /// The number of multiplexed sessions that are open or opening.
  var channelCount = 0
  /// The maximum number of concurrent sessions.
  ///
  /// sshd allows ten by default, and one session is reserved for killing commands.
  var channelLimit = 9
  var slotWaiters: [CheckedContinuation<Void, Never>] = []

  let settings: SSHSettings
  let environment: OpenSSHEnvironment
  /// The persistence settings, or nil if the master exits with the session.
  let persistence: PersistenceSettings?
  /// A connection to the control socket, held open so that the persistent master does not expire.
  var lease: (socket: ControlSocket, watch: EventLoop.WatchID?)?
  /// The `ssh` process started by this session.
  ///
  /// If `persistence` is set, this process exits after the login and leaves the master in the background.
  var master: ChildProcess?
  /// The write end of the watchdog pipe.
  ///
  /// The master stops when the pipe closes, which happens even if this process is killed.
  var watchdogPipe: Int32 = -1
  /// The pending login; nil after it succeeds.
  var login: Promise<Void>?
  var loginTimer: Timers.ID?
  let abandonedCommands = AbandonedCommands()
  var askPassServer: AskPassServer?
  var askPassWatch: EventLoop.WatchID?
  /// The number of prompts that are waiting for the user.
  var openPromptCount = 0
  var promptTasks: [Task<Void, Never>] = []
  var hasReportedTouchNeeded = false
  private var isClosing = false
  let onTouchNeeded: @Sendable (String) -> Void

  /// `onTouchNeeded` is called with the name of a hardware key that is waiting for a touch.
  init(
    _ settings: SSHSettings, loop: EventLoop,
    environment: OpenSSHEnvironment = .current, persistence: PersistenceSettings? = nil,
    onTouchNeeded: @escaping @Sendable (String) -> Void = { _ in }
  ) {
    self.settings = settings
    self.loop = loop
    var environment = environment
    // The log parser expects messages in the C locale.
    environment["LC_ALL"] = "C"
    self.environment = environment
    self.persistence = persistence
    self.onTouchNeeded = onTouchNeeded
  }

  /// The path of the master's control socket, available once the master has been started.
  var socketPath: String? { persistence?.master.socket ?? folder?.socket }

  /// The environment variables passed to the master with each command.
  ///
  /// The list is empty unless an SSH argument sets `SendEnv`.
  var sentVariables: [String] {
    InventoryArguments.containsSendEnv(settings.openSSHArguments) ? environment.lines : []
  }
}

// MARK: - Shutdown

extension OpenSSHSession {
  /// The time to wait for the master to exit.
  private static let terminationTimeout = Duration.seconds(3)

  /// Fails all pending and future operations with an error.
  func fail(_ error: SSHError) {
    guard failure == nil else { return }
    failure = error
    login?.settle(.failure(error))
    for execution in executions.values { execution.wake() }
    for tunnel in tunnels.values { closeTunnel(tunnel) }
    wakeSlotWaiters()
  }

  /// Stops a non-persistent master and removes the session's temporary files.
  ///
  /// Later calls do nothing.
  func close() async {
    guard !isClosing else { return }
    isClosing = true
    if failure == nil { await abandonedCommands.wait(on: loop) }
    let wasUsable = failure == nil && login == nil
    fail(.closed)
    await closeAskPass()
    if wasUsable, persistence == nil { await requestMasterExit() }
    releaseLease()
    closeWatchdogPipe()
    if let master, await master.waitForExit(within: Self.terminationTimeout) == nil {
      master.terminate()
      _ = await master.waitForExit(within: Self.terminationTimeout)
    }
    if let folder { await blocking { folder.remove() } }
  }

  /// Asks the master to exit through its control socket.
  ///
  /// A signal is not used, because the master can take seconds to react to signals.
  private func requestMasterExit() async {
    guard let folder, let socket = ControlSocket(folder.socket) else { return }
    defer { socket.close() }
    guard socket.send(ControlProtocol.terminateRequest(), streams: []) else { return }
    _ = await master?.waitForExit(within: Self.terminationTimeout)
  }

  /// Closes the watchdog pipe, which stops the master as if this process had exited.
  func closeWatchdogPipe() {
    if watchdogPipe >= 0 { Glibc.close(watchdogPipe) }
    watchdogPipe = -1
  }

  /// Waits up to one second for the master's exit to be detected.
  func waitForMasterExit() async {
    guard persistence != nil else {
      _ = await master?.waitForExit(within: .seconds(1))
      return
    }
    for _ in 0..<100 where failure == nil { try? await Task.sleep(for: .milliseconds(10)) }
  }

  /// Resumes the tasks that are waiting for a channel slot.
  func wakeSlotWaiters() { slotWaiters.resumeAll() }
}
