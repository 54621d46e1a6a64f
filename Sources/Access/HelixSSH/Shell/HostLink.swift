import HelixModel
import Synchronization

/// Manages the shared connection to a host: connects on first use, and reconnects after a failure.
actor HostLink {
  /// Returns the link to a jump host.
  typealias JumpHostLinkProvider = @Sendable (SSHSettings) async throws -> HostLink

  let settings: SSHSettings
  private let keyStore: KeyStore
  private let limiter: ConnectionLimiter
  /// The persistence settings, or nil if the connection closes at the end of the run.
  private let persistence: PersistenceSettings?
  private let jumpHosts: JumpHostLinkProvider
  private let report: @Sendable (SSHEvent) -> Void

  private var session: (any RemoteSession)?
  private let connectTask = SharedTask<any RemoteSession>()
  private var isShutDown = false
  /// The reason for falling back from libssh2 to the system's `ssh`, if a fallback has occurred.
  private var fallbackReason: String?
  /// The second connection, which is opened when a repeatable change times out on the first.
  private var spare: HostLink?

  init(
    _ settings: SSHSettings, keyStore: KeyStore, limiter: ConnectionLimiter,
    persistence: PersistenceSettings? = nil,
    jumpHosts: @escaping JumpHostLinkProvider = { _ in throw SSHError.closed },
    report: @escaping @Sendable (SSHEvent) -> Void
  ) {
    self.settings = settings
    self.keyStore = keyStore
    self.limiter = limiter
    self.persistence = persistence
    self.jumpHosts = jumpHosts
    self.report = report
  }

  /// Returns a usable session; concurrent callers share one connection attempt.
  func liveSession() async throws -> any RemoteSession {
    guard !isShutDown else { throw SSHError.closed }
    if let session {
      if await session.failure == nil { return session }
      drop(session)
    }
    return try await connectTask.value {
      let session = try await self.makeSession()
      self.session = session
      return session
    }
  }

  /// Discards a failed session, so that the next command reconnects.
  func drop(_ broken: any RemoteSession) {
    guard session === broken else { return }
    session = nil
    Task { await broken.close() }
  }

  /// Closes the session and prevents reconnection.
  ///
  /// A persistent master keeps running.
  func shutDown() async {
    isShutDown = true
    await closeSession()
  }

  /// Closes the connection, even if it is persistent, so that the next command logs in again.
  func close() async {
    await closeSession()
    await persistence?.master.stop()
  }

  private func closeSession() async {
    await connectTask.cancel()
    let session = self.session
    self.session = nil
    await session?.close()
    let spare: HostLink? = self.spare
    self.spare = nil
    await spare?.shutDown()
  }
}

// MARK: - Connecting

extension HostLink {
  /// The retry delays after a `MaxStartups` rejection.
  private static let maxStartupsRetryDelays: [Duration] = [
    .milliseconds(300), .seconds(1), .seconds(3),
  ]

  /// Connects, and retries if the server rejects the connection before sending its banner.
  ///
  /// sshd randomly drops connections when too many logins are in progress. No command has run yet, so a retry is safe.
  private func makeSession() async throws -> any RemoteSession {
    for pause in Self.maxStartupsRetryDelays {
      do {
        return try await trySession()
      } catch let error as SSHError
        where error.isMaxStartupsRejection && settings.proxyCommand == nil
      {
        try await Task.sleep(for: pause)
      }
    }
    return try await trySession()
  }

  /// Connects with libssh2 if possible, or falls back to the system's `ssh`.
  ///
  /// After a fallback, this link always uses `ssh`.
  private func trySession() async throws -> any RemoteSession {
    if persistence != nil { return try await tryOpenSSHSession(nil) }
    switch TransportSwitch(settings) {
    case .openSSH(let reason): return try await tryOpenSSHSession(reason)
    case .libssh2 where fallbackReason != nil: return try await tryOpenSSHSession(fallbackReason)
    case .libssh2:
      do {
        return try await tryLibssh2Session()
      } catch let error as SSHError {
        guard let reason = TransportSwitch.reason(for: error, settings) else { throw error }
        return try await tryOpenSSHSession(reason)
      }
    }
  }

  private func tryOpenSSHSession(_ reason: String?) async throws -> any RemoteSession {
    if let reason, fallbackReason == nil { report(.openSSHFallback(settings.host, reason: reason)) }
    fallbackReason = reason
    let permit = await limiter.acquirePermit(settings.limiterKey)
    let session = OpenSSHSession(settings, loop: .next(), persistence: persistence) {
      [host = settings.host, report] key in
      report(.touchNeeded(host, key: key))
    }
    do {
      try Task.checkCancellation()
      let login: OpenSSHLogin?
      if let persistence {
        login = try await session.attach(to: persistence.master, keyStore)
      } else {
        login = try await session.logIn(keyStore)
      }
      await limiter.releasePermit(permit)
      if let login { reportLogin(at: login.address, login.accepted) }
      return session
    } catch {
      await limiter.releasePermit(permit)
      await session.close()
      throw error
    }
  }

  /// Logs in with libssh2, and retries once if the server's `LoginGraceTime` expired during a prompt.
  ///
  /// The decrypted key is cached, so the retry does not prompt again.
  private func tryLibssh2Session() async throws -> any RemoteSession {
    do {
      return try await tryLibssh2Login()
    } catch SSHError.loginGraceTimeExpired {
      return try await tryLibssh2Login()
    }
  }

  private func tryLibssh2Login() async throws -> any RemoteSession {
    let route = try await Route(settings, jumpHosts: jumpHosts)
    let permit = await limiter.acquirePermit(settings.limiterKey)
    do {
      let session = try await logIn(over: route)
      await limiter.releasePermit(permit)
      return session
    } catch {
      await limiter.releasePermit(permit)
      throw error
    }
  }

  private func logIn(over route: Route) async throws -> any RemoteSession {
    try Task.checkCancellation()
    let open = try await route.open()
    let session = SSHSession(descriptor: open.descriptor, loop: route.loop, proxy: open.proxy)
    do {
      let accepted = try await session.logIn(settings, keyStore: keyStore)
      reportLogin(at: open.address, accepted)
      return session
    } catch {
      await session.close()
      throw await proxyFailureOrOriginalError(error, on: open.proxy)
    }
  }

  private func reportLogin(at address: String, _ accepted: AcceptedHostKey?) {
    report(.connected(settings.host, address: address))
    guard let accepted else { return }
    report(
      .acceptedHostKey(settings.host, fingerprint: accepted.fingerprint, file: accepted.file))
  }

  /// Returns a `ProxyCommand` failure if a proxied connection closed before the SSH banner.
  ///
  /// Other errors are returned unchanged.
  private func proxyFailureOrOriginalError(_ error: any Error, on proxy: ChildProcess?) async
    -> any Error
  {
    guard let proxy, let error = error as? SSHError, error.isMaxStartupsRejection else {
      return error
    }
    let status = await proxy.waitForExit(within: .seconds(1))
    return SSHError.proxyFailed(
      command: settings.proxyCommand ?? "", status: status, lines: proxy.standardErrorTail)
  }
}

// MARK: - Commands

extension HostLink {
  /// The delays before a query is retried on a new connection.
  private static let queryRetryDelays: [Duration] = [.zero, .milliseconds(500), .seconds(2)]

  /// Runs a command.
  ///
  /// A repeatable change that times out is repeated on a second connection. It may be the renewal of the lock, which
  /// must not wait for steps that hold all the sessions of the first (`MaxSessions`).
  func run(_ request: RemoteRequest) async throws -> RemoteResult {
    do {
      return try await runReconnecting(request)
    } catch let timeout as SSHError {
      guard case .commandTimedOut = timeout, request.effect == .repeatableChange, !isShutDown
      else { throw timeout }
      let spare: HostLink =
        self.spare
        ?? HostLink(
          settings, keyStore: keyStore, limiter: limiter, jumpHosts: jumpHosts, report: report)
      self.spare = spare
      // A failed second login would hide the cause, and a refused one would count as permanent.
      guard (try? await spare.liveSession()) != nil else { throw timeout }
      return try await spare.runReconnecting(request)
    }
  }

  /// Runs a command, and reconnects if necessary.
  ///
  /// An idle connection can be lost without notice. If the loss is detected before the command is sent, the command is
  /// retried once on a new connection. A query is retried even if it was already sent.
  private func runReconnecting(_ request: RemoteRequest) async throws -> RemoteResult {
    let end = ContinuousClock.now + request.limit
    var pauses = Self.queryRetryDelays.prefix(request.isQuery ? .max : 1)
    while true {
      let session = try await liveSession()
      let wasSent = Mutex(false)
      do {
        return try await session.run(request) { [host = settings.host, report] in
          wasSent.withLock { $0 = true }
          report(.requested(host))
        }
      } catch let error as SSHError where error.isConnectionLoss {
        drop(session)
        guard request.isQuery || !wasSent.withLock({ $0 }), let pause = pauses.popFirst(),
          ContinuousClock.now + pause < end
        else { throw error }
        try await Task.sleep(for: pause)
      }
    }
  }

  /// Opens a tunnel through this host to another host, and reconnects once if the connection was lost.
  func tunnel(to host: String, port: Int) async throws -> Int32 {
    let session = try await liveSession()
    do {
      return try await session.tunnel(to: host, port: port)
    } catch let error as SSHError where error.isConnectionLoss {
      drop(session)
      return try await liveSession().tunnel(to: host, port: port)
    }
  }
}

/// The choice between libssh2 and the system's `ssh`.
enum TransportSwitch: Hashable, Sendable {
  case libssh2
  /// The system's `ssh`, with the reason for the fallback.
  ///
  /// The reason is nil if the user selected this transport.
  case openSSH(String?)

  /// Selects the initial transport.
  init(_ settings: SSHSettings) {
    switch settings.transport {
    case .ssh: self = .openSSH(nil)
    case .libssh2: self = .libssh2
    case .auto:
      self =
        settings.openSSHReasons.isEmpty
        ? .libssh2 : .openSSH(settings.openSSHReasons.joined(separator: "; "))
    }
  }

  /// Returns the reason to retry with the system's `ssh`.
  ///
  /// Returns nil if fallback is disabled or `ssh` would fail too.
  static func reason(for error: SSHError, _ settings: SSHSettings) -> String? {
    // Do not fall back for a password login. ssh cannot be given the password, and would report a less useful error.
    guard settings.transport == .auto, settings.password == nil else { return nil }
    switch error {
    case .noCommonAlgorithm(let mismatch):
      return "libssh2 has no \(mismatch.purpose) algorithm in common with the host"
    case .needsOpenSSH(let reason): return reason
    case .loginRefused(let attempts), .noKeys(let attempts):
      let takesTicket = attempts.allowedMethods.contains("gssapi-with-mic")
      return takesTicket && settings.gssapiAuthentication
        ? "libssh2 does not support the Kerberos login that the host accepts" : nil
    default: return nil
    }
  }
}
