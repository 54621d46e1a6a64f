import HelixModel

/// An established transport connection to a host's sshd, before the SSH handshake.
struct OpenRoute: Sendable {
  /// The connected, non-blocking socket.
  let descriptor: Int32
  /// The remote address, for messages.
  let address: String
  /// The `ProxyCommand` process, which must be terminated when the connection closes.
  var proxy: ChildProcess?
}

/// The route to a host: direct, through a jump host, or through a ProxyCommand.
struct Route: Sendable {
  let loop: EventLoop
  private let settings: SSHSettings
  private let jumpHost: (settings: SSHSettings, link: HostLink)?

  /// Connects to the jump hosts, if any.
  init(_ settings: SSHSettings, jumpHosts: HostLink.JumpHostLinkProvider) async throws {
    self.settings = settings
    loop = .next()
    guard let jumpHost = settings.jumpHost else {
      self.jumpHost = nil
      return
    }
    self.jumpHost = try await Self.withErrorsAttributedToJumpHost(jumpHost) {
      let link = try await jumpHosts(jumpHost)
      _ = try await link.liveSession()
      return (jumpHost, link)
    }
  }

  /// Opens the final hop to the host's sshd.
  func open() async throws -> OpenRoute {
    if let command = settings.proxyCommand {
      let (descriptor, child) = try ChildProcess.startWithSocket(command, loop: loop)
      return OpenRoute(descriptor: descriptor, address: settings.address, proxy: child)
    }
    if let jumpHost {
      let descriptor = try await Self.withErrorsAttributedToJumpHost(jumpHost.settings) {
        try await jumpHost.link.tunnel(to: settings.address, port: settings.port)
      }
      return OpenRoute(
        descriptor: descriptor, address: "\(settings.address) through \(jumpHost.settings.host)")
    }
    return try await openDirect()
  }

  /// Opens a TCP connection to the host, with up to `ConnectionAttempts` attempts.
  ///
  /// As in OpenSSH, the attempts are one second apart and the hostname is resolved only once.
  private func openDirect() async throws -> OpenRoute {
    let dialer = Dialer(loop: loop)
    let addresses = try await dialer.resolve(settings)
    var attempt = 1
    while true {
      do {
        let (descriptor, address) = try await dialer.dial(addresses, limit: settings.connectTimeout)
        return OpenRoute(descriptor: descriptor, address: address.text)
      } catch SSHError.unreachable where attempt < settings.connectionAttempts {
        attempt += 1
        try await Task.sleep(for: .seconds(1))
      }
    }
  }

  /// Runs `body` and attributes any `SSHError` to the jump host.
  private static func withErrorsAttributedToJumpHost<Value: Sendable>(
    _ jumpHost: SSHSettings, _ body: () async throws -> Value
  ) async throws -> Value {
    do {
      return try await body()
    } catch let error as SSHError {
      throw SSHError.jumpHost(jumpHost, error)
    }
  }
}

extension SSHSettings {
  /// The settings of the last jump host, whose `jumps` property lists the earlier hops.
  var jumpHost: SSHSettings? {
    guard var jumpHost = jumps.last else { return nil }
    jumpHost.jumps = Array(jumps.dropLast())
    return jumpHost
  }

  /// The key that identifies the server in `ConnectionLimiter`.
  ///
  /// The key excludes the user, because all users share one sshd.
  var limiterKey: String {
    ([self] + jumps).map { "\($0.address):\($0.port)" }.joined(separator: " ")
  }
}
