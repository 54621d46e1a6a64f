import Glibc
import HelixSystem

extension OpenSSHSession {
  /// The time to wait for another run to start the master.
  ///
  /// The timeout is long because that run may be waiting for a passphrase.
  private static let startLockTimeout = Duration.seconds(300)

  /// Attaches to a persistent master, starting the master if necessary.
  ///
  /// - Returns: The login, or nil if the master was already running.
  /// - Throws: an `SSHError`, or `CancellationError`.
  func attach(to master: PersistentMaster, _ keyStore: KeyStore) async throws -> OpenSSHLogin? {
    if try await takeLease(on: master) { return nil }
    let result: OpenSSHLogin??
    var isRemoved = false
    do {
      result = try await FileLock.withLock(master.recordPath, within: Self.startLockTimeout) {
        file in
        // `connections --close` may have deleted the record file while this run waited for the lock.
        var status = stat()
        isRemoved = fstat(file, &status) == 0 && status.st_nlink == 0
        if isRemoved { return nil }
        if try await takeLease(on: master) { return nil }
        // Remove any stale socket left by a killed master, because ssh does not replace an existing socket.
        unlink(master.socket)
        try master.writeRecord(settings, in: file)
        let login = try await logIn(keyStore)
        guard try await takeLease(on: master) else {
          throw SSHError.disconnected(.run, serverMessage: nil)
        }
        return login
      }
    } catch let error as SystemError {
      throw SSHError.cannotStart(program: "ssh", reason: "\(master.recordPath): \(error.reason)")
    }
    if isRemoved { return try await attach(to: master, keyStore) }
    if let result { return result }
    try Task.checkCancellation()
    throw SSHError.cannotStart(
      program: "ssh", reason: "another run has locked \(master.recordPath)")
  }

  /// Holds a control connection to the master for the duration of the session.
  ///
  /// Returns false if the master is not running. The open connection keeps the ControlPersist timer from running. It
  /// also detects the master's exit, which closes the connection.
  private func takeLease(on master: PersistentMaster) async throws -> Bool {
    guard let socket = ControlSocket(master.socket) else { return false }
    let greeted = Promise<Bool>()
    let watch = loop.watch(socket.descriptor) { _ in
      self.assumeIsolated { $0.readLease(greeted) }
    }
    lease = (socket, watch)
    let timeout = SSHError.timedOut(.open, after: settings.loginTimeout)
    return try await greeted.value(
      within: settings.loginTimeout, on: loop, otherwise: .failure(timeout))
  }

  /// Reads from the lease socket to detect the master's greeting or exit.
  ///
  /// The master sends nothing after the greeting.
  private func readLease(_ greeted: Promise<Bool>) {
    while let descriptor = lease?.socket.descriptor {
      let count = read(descriptor, loop.scratchBuffer.baseAddress, loop.scratchBuffer.count)
      if count > 0 {
        greeted.settle(.success(true))
      } else if count < 0, errno == EAGAIN {
        return
      } else if count == 0 || errno != EINTR {
        releaseLease()
        let wasGreeted = !greeted.settle(.success(false))
        if wasGreeted { fail(.disconnected(.run, serverMessage: nil)) }
      }
    }
  }

  /// Disconnects from the master, so that its ControlPersist timer can start.
  func releaseLease() {
    guard let (socket, watch) = lease else { return }
    if let watch { loop.unwatch(socket.descriptor, watch) }
    socket.close()
    lease = nil
  }
}
