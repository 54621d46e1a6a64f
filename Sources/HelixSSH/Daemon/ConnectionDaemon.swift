import Glibc
import HelixModel

/// Keeps SSH sessions open between runs; there is one daemon for each user, program and
/// environment.
package actor ConnectionDaemon {
  /// The limit on connected runs.
  private static let clientLimit = 256
  /// How long it waits for the run that started it.
  private static let startupTimeout = Duration.seconds(30)
  /// How long closing the sessions may take.
  private static let shutdownTimeout = Duration.seconds(5)

  private struct Held {
    var since: ContinuousClock.Instant
    var lastUsed: ContinuousClock.Instant
  }

  nonisolated let loop: EventLoop
  package nonisolated var unownedExecutor: UnownedSerialExecutor {
    loop.asUnownedSerialExecutor()
  }

  private let listener: Int32
  private let socket: DaemonSocket?
  private let node: UInt64?
  private let provider: SSHShellProvider
  private let grace: Duration
  private var watch: EventLoop.WatchID?
  private var clients: [ObjectIdentifier: DaemonClient] = [:]
  private var held: [SSHSettings: Held] = [:]
  /// Links whose time is over and which are being ended.
  private var expiring: [SSHSettings: Task<Void, Never>] = [:]
  private var leases: IdleTimeouts<SSHSettings>
  private var timer: (id: Timers.ID, due: ContinuousClock.Instant)?
  private var isEnding = false
  private let over = Promise<Void>()

  /// Takes over a listening, non-blocking Unix socket; `grace` is what a request may take beyond its
  /// own limit of time.
  init(
    listener: Int32,
    provider: SSHShellProvider = SSHShellProvider { DaemonRequest.current?.report($0) },
    grace: Duration = .seconds(600)
  ) {
    self.listener = listener
    self.provider = provider
    self.grace = grace
    loop = .next()
    socket = DaemonSocket(listener: listener)
    node = socket?.node
    leases = IdleTimeouts(until: .now + Self.startupTimeout)
  }

  /// The life of the connection daemon: its standard input is the socket.
  ///
  /// - Throws: a `Diagnostic` when nobody could reach it.
  package static func serveStandardInput() async throws {
    DaemonProcess.harden()
    // Whoever starts it by hand gives it no socket.
    guard DaemonSocket(listener: STDIN_FILENO) != nil else {
      throw DaemonProblem.notStarted("its standard input is not a socket").diagnostic
    }
    await ConnectionDaemon(listener: STDIN_FILENO).serve()
  }

  /// Serves until it has been idle for long enough.
  func serve() async {
    watch = loop.watch(listener) { _ in self.assumeIsolated { $0.accept() } }
    arm()
    accept()
    try? await over.value()
    await withdraw()
  }
}

// MARK: - Clients

extension ConnectionDaemon {
  private func accept() {
    while !isEnding {
      let descriptor = Glibc.accept(listener, nil, nil)
      guard descriptor >= 0 else {
        if errno == EINTR || errno == ECONNABORTED { continue }
        // Out of descriptors: no edge will tell of those who wait already.
        if errno != EAGAIN {
          _ = loop.schedule(after: .milliseconds(100)) { self.assumeIsolated { $0.accept() } }
        }
        return
      }
      _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
      _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
      guard DaemonSocket.peer(of: descriptor) == geteuid(), clients.count < Self.clientLimit else {
        Glibc.close(descriptor)
        continue
      }
      let client = DaemonClient(FrameStream(descriptor: descriptor, loop: loop), of: self)
      clients[ObjectIdentifier(client)] = client
      client.assumeIsolated { $0.begin() }
    }
  }

  func forget(_ client: DaemonClient) { clients[ObjectIdentifier(client)] = nil }

  /// A shell over the link with some settings, shared by all who have the same.
  func shell(with settings: SSHSettings) async -> SSHShell {
    await expiring[settings]?.value
    return await provider.shell(with: settings)
  }

  /// Ends a link's session for all who share it.
  func close(_ settings: SSHSettings) async { await provider.link(with: settings).close() }

  func noteConnected(_ settings: SSHSettings) {
    held[settings] = Held(since: .now, lastUsed: .now)
  }

  /// The sessions that work, by host.
  func list() async -> [PersistentConnection] {
    let now = ContinuousClock.now
    var all: [PersistentConnection] = []
    for (settings, held) in held where await provider.link(with: settings).isUp {
      all.append(
        PersistentConnection(
          host: settings.host, target: settings.target, age: now - held.since,
          idle: now - held.lastUsed))
    }
    return all.sorted { ($0.host, $0.target) < ($1.host, $1.target) }
  }
}

// MARK: - Time

extension ConnectionDaemon {
  func prolong(by span: Duration) {
    leases.prolong(by: span, now: .now)
    arm()
  }

  func begin(
    _ settings: SSHSettings?, span: Duration, limit: Duration
  ) -> IdleTimeouts<SSHSettings>.Ticket {
    if let settings { held[settings]?.lastUsed = .now }
    return leases.begin(settings, span: span, limit: limit + grace, now: .now)
  }

  func finish(_ ticket: IdleTimeouts<SSHSettings>.Ticket, _ settings: SSHSettings?, span: Duration)
  {
    leases.finish(ticket, now: .now)
    if let settings { held[settings]?.lastUsed = .now }
    if let timer, timer.due > .now + span { arm() }
  }

  /// Sets the timer for the lease that expires next.
  private func arm() {
    guard !isEnding else { return }
    if let timer { loop.cancel(timer.id) }
    let due = leases.next
    let id = loop.schedule(after: max(.zero, due - .now)) {
      self.assumeIsolated { $0.expireLeases() }
    }
    timer = (id, due)
  }

  private func expireLeases() {
    let now = ContinuousClock.now
    for settings in leases.takeExpired(now: now) {
      held[settings] = nil
      expiring[settings] = Task {
        await provider.forget(settings)
        expiring[settings] = nil
      }
    }
    if leases.isOver(now: now) { end() } else { arm() }
  }

  /// Takes no more requests, and lets everybody know.
  func end() {
    guard !isEnding else { return }
    isEnding = true
    if let timer { loop.cancel(timer.id) }
    if let watch { loop.unwatch(listener, watch) }
    // From here on a connection is refused, so that the next run starts a daemon of its own.
    Glibc.close(listener)
    for client in clients.values { client.assumeIsolated { $0.dismiss() } }
    over.settle(.success(()))
  }

  /// Removes the socket, unless another daemon's stands in its place, and ends the sessions.
  private func withdraw() async {
    _ = try? await socket?.locked(within: Self.shutdownTimeout) {
      if socket?.node == node, let path = socket?.path { unlink(path) }
    }
    let done = Promise<Void>()
    Task {
      await provider.closeAll()
      done.settle(.success(()))
    }
    try? await done.value(within: Self.shutdownTimeout, on: loop, otherwise: .success(()))
  }
}
