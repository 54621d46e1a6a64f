import Glibc
import HelixSystem

extension OpenSSHSession {
  /// The time that another run may take to start the master; its user may be typing a passphrase.
  private static let startLockTimeout = Duration.seconds(300)

  /// Uses a persistent master, and starts it if it is not running.
  ///
  /// - Returns: The login, or nil if the master was already running.
  /// - Throws: an `SSHError`, or `CancellationError`.
  func attach(to master: PersistentMaster, _ keyStore: KeyStore) async throws -> OpenSSHLogin? {
    if try await takeLease(on: master) { return nil }
    let result: OpenSSHLogin??
    var isRemoved = false
    do {
      result = try await FileLock.withLock(master.record, within: Self.startLockTimeout) { file in
        // `connections --close` may have removed the record while this run waited for its lock.
        var status = stat()
        isRemoved = fstat(file, &status) == 0 && status.st_nlink == 0
        if isRemoved { return nil }
        if try await takeLease(on: master) { return nil }
        // A master that was killed leaves its socket, and ssh does not replace one.
        unlink(master.socket)
        try master.describe(settings, in: file)
        let login = try await logIn(keyStore)
        guard try await takeLease(on: master) else {
          throw SSHError.disconnected(.run, serverMessage: nil)
        }
        return login
      }
    } catch let error as SystemError {
      throw SSHError.cannotStart(program: "ssh", reason: "\(master.record): \(error.reason)")
    }
    if isRemoved { return try await attach(to: master, keyStore) }
    if let result { return result }
    try Task.checkCancellation()
    throw SSHError.cannotStart(program: "ssh", reason: "another run has locked \(master.record)")
  }

  /// Connects to the master for the duration of the session; returns false if it is not running.
  ///
  /// The ControlPersist timer does not run while a client is connected, and the end of the
  /// connection shows that the master has exited.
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

  /// Reads from the lease socket, on which a master sends a greeting and then nothing more.
  private func readLease(_ greeted: Promise<Bool>) {
    while let descriptor = lease?.socket.descriptor {
      let count = read(descriptor, loop.scratch.baseAddress, loop.scratch.count)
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

  /// Disconnects from the master, which starts its ControlPersist timer.
  func releaseLease() {
    guard let (socket, watch) = lease else { return }
    if let watch { loop.unwatch(socket.descriptor, watch) }
    socket.close()
    lease = nil
  }
}
