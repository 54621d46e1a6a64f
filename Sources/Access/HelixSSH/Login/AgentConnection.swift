import Glibc
import HelixSystem

/// A key loaded in ssh-agent.
struct AgentKey: Hashable, Sendable {
  let key: HostKey
  let comment: String
}

/// A non-blocking connection to ssh-agent.
actor AgentConnection {
  nonisolated let loop: EventLoop
  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  private enum Message {
    static let requestIdentities: UInt8 = 11
    static let identities: UInt8 = 12
    static let signRequest: UInt8 = 13
    static let signature: UInt8 = 14
    /// The flags that select the hash of an RSA signature.
    static let sha256 = 2
    static let sha512 = 4
  }

  private static let responseLimit = 256 * 1024

  private let path: String
  private var descriptor: Int32 = -1
  private var watch: EventLoop.WatchID?
  private var waiter: CheckedContinuation<Void, Never>?
  private var isAborted = false

  init(path: String, loop: EventLoop) {
    self.path = path
    self.loop = loop
  }

  /// Returns the agent's keys, in the order that the agent lists them.
  func keys() async throws(SSHError) -> [AgentKey] {
    let answer = try await sendRequest([Message.requestIdentities])
    var reader = WireReader(answer)
    guard reader.readByte() == Message.identities, let count = reader.readUInt32() else {
      throw agentError("ssh-agent did not return a key list")
    }
    var keys: [AgentKey] = []
    while keys.count < count, let blob = reader.readByteString(),
      let comment = reader.readByteString()
    {
      keys.append(AgentKey(key: HostKey(blob: blob), comment: printable(comment)))
    }
    return keys
  }

  /// Signs data with an agent key, and returns the signature blob without the algorithm name.
  func sign(
    _ data: [UInt8], with key: HostKey, as algorithm: String
  ) async throws(SSHError) -> [UInt8] {
    var request = [Message.signRequest]
    request.appendString(key.blob)
    request.appendString(data)
    let hash = algorithm.hasPrefix("rsa-sha2-512") ? Message.sha512 : Message.sha256
    request.appendUInt32(algorithm.hasPrefix("rsa-") ? hash : 0)
    var reader = WireReader(try await sendRequest(request))
    guard reader.readByte() == Message.signature, let envelope = reader.readByteString() else {
      throw agentError("ssh-agent refused to sign with this key")
    }
    reader = WireReader(envelope)
    guard reader.readByteString() != nil, let signature = reader.readByteString() else {
      throw agentError("ssh-agent returned an invalid signature")
    }
    return signature
  }

  /// Closes the connection; pending requests fail.
  nonisolated func abort() {
    loop.execute { self.assumeIsolated { $0.abortConnection() } }
  }

  private func abortConnection() {
    isAborted = true
    if let watch { loop.unwatch(descriptor, watch) }
    watch = nil
    if descriptor >= 0 { Glibc.close(descriptor) }
    descriptor = -1
    resumeWaiter()
  }

  private func resumeWaiter() {
    waiter?.resume()
    waiter = nil
  }

  private func agentError(_ reason: String) -> SSHError { .agent(path: path, reason: reason) }
}

// MARK: - Socket I/O

extension AgentConnection {
  private func sendRequest(_ request: [UInt8]) async throws(SSHError) -> [UInt8] {
    if descriptor < 0 { try await connect() }
    var message: [UInt8] = []
    message.appendString(request)
    try await send(message)
    var length = WireReader(try await receive(4))
    guard let count = length.readUInt32(), count > 0, count <= Self.responseLimit else {
      throw agentError("ssh-agent returned an invalid response")
    }
    return try await receive(count)
  }

  private func connect() async throws(SSHError) {
    guard let address = UnixAddress(path) else { throw agentError("the socket path is too long") }
    descriptor = socket(
      AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { throw agentError(SystemError.current.reason) }
    // Retry on EAGAIN: the agent's backlog fills up when many logins run concurrently.
    for _ in 0..<500 {
      if isAborted { throw agentError("the login was aborted") }
      if address.connect(descriptor) == 0 {
        watch = loop.watch(descriptor) { _ in self.assumeIsolated { $0.resumeWaiter() } }
        return
      }
      guard errno == EAGAIN || errno == EINTR else {
        throw agentError(SystemError.current.reason)
      }
      _ = loop.schedule(after: .milliseconds(10)) { self.assumeIsolated { $0.resumeWaiter() } }
      await waitForSocket()
    }
    throw agentError("ssh-agent is too busy to accept a connection")
  }

  private func send(_ message: [UInt8]) async throws(SSHError) {
    var start = 0
    while start < message.count {
      if isAborted { throw agentError("the login was aborted") }
      let sent = message.withUnsafeBytes { bytes in
        Glibc.send(
          descriptor, bytes.baseAddress.map { $0 + start }, bytes.count - start,
          Int32(MSG_NOSIGNAL) | Int32(MSG_DONTWAIT))
      }
      if sent > 0 { start += sent } else { try await waitIfWouldBlock() }
    }
  }

  private func receive(_ count: Int) async throws(SSHError) -> [UInt8] {
    var bytes: [UInt8] = []
    while bytes.count < count {
      if isAborted { throw agentError("the login was aborted") }
      var chunk = [UInt8](repeating: 0, count: count - bytes.count)
      let got = recv(descriptor, &chunk, chunk.count, Int32(MSG_DONTWAIT))
      if got == 0 { throw agentError("the connection was closed") }
      if got > 0 { bytes += chunk.prefix(got) } else { try await waitIfWouldBlock() }
    }
    return bytes
  }

  private func waitIfWouldBlock() async throws(SSHError) {
    if errno == EINTR { return }
    guard errno == EAGAIN else { throw agentError(SystemError.current.reason) }
    await waitForSocket()
  }

  private func waitForSocket() async {
    await withCheckedContinuation { waiter = $0 }
  }
}

/// The address of a Unix domain socket.
struct UnixAddress {
  private var address = sockaddr_un()

  init?(_ path: String) {
    let bytes = Array(path.utf8)
    guard bytes.count < MemoryLayout.size(ofValue: address.sun_path) else { return nil }
    address.sun_family = sa_family_t(AF_UNIX)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
  }

  func connect(_ descriptor: Int32) -> Int32 {
    withUnsafeBytes(of: address) { bytes in
      Glibc.connect(
        descriptor, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self),
        socklen_t(bytes.count))
    }
  }
}
