import Glibc
import HelixSystem

/// A tunnel through an `ssh` master.
///
/// The tunnel stays open until its control connection closes. Confined to the session's actor.
final class OpenSSHTunnel {
  let control: ControlSocket
  var watch: EventLoop.WatchID?
  /// A promise that completes when the master opens or refuses the tunnel.
  let openResult = Promise<Void>()
  private var replies = ControlProtocol.Reader()

  init(_ control: ControlSocket) { self.control = control }

  /// Reads the master's replies; returns false when the tunnel is closed.
  func readReplies(_ loop: EventLoop, to target: String) -> Bool {
    while true {
      let count = read(control.descriptor, loop.scratchBuffer.baseAddress, loop.scratchBuffer.count)
      guard count > 0 else { return count < 0 && (errno == EAGAIN || errno == EINTR) }
      replies.take(UnsafeRawBufferPointer(rebasing: loop.scratchBuffer[..<count]))
      while let reply = replies.next() {
        switch reply {
        case .opened: openResult.settle(.success(()))
        case .refused(let reason):
          openResult.settle(.failure(SSHError.tunnelRefused(to: target, detail: reason)))
        case .hello, .status, .other: break
        }
      }
    }
  }
}

extension OpenSSHSession {
  /// Opens a tunnel through this host to another host; the caller must close the returned descriptor.
  func tunnel(to host: String, port: Int) async throws -> Int32 {
    if let failure { throw failure }
    let target = KnownHosts.name(host: host, port: port)
    var ends: [Int32] = [-1, -1]
    let type = SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
    guard let socketPath, let control = ControlSocket(socketPath) else {
      await waitForMasterExit()
      throw failure
        ?? .tunnelRefused(to: target, detail: "the ssh ControlMaster process is not responding")
    }
    guard socketpair(AF_UNIX, Int32(type), 0, &ends) == 0 else {
      control.close()
      throw SSHError.unreachable([])
    }
    let (near, far) = (ends[0], ends[1])
    defer { Glibc.close(far) }
    let request = ControlProtocol.stdioForwardRequest(to: host, port: port)
    guard control.send(request, streams: [far, far]) else {
      for end in [near, control.descriptor] { Glibc.close(end) }
      throw SSHError.tunnelRefused(to: target, detail: SystemError.current.reason)
    }
    do {
      try await monitorTunnel(OpenSSHTunnel(control), to: target)
      return near
    } catch {
      Glibc.close(near)
      throw error
    }
  }

  /// Waits for the master's reply, and closes the control connection when the tunnel closes.
  private func monitorTunnel(_ tunnel: OpenSSHTunnel, to target: String) async throws {
    let name = ObjectIdentifier(tunnel)
    tunnels[name] = tunnel
    tunnel.watch = loop.watch(tunnel.control.descriptor) { _ in
      self.assumeIsolated { session in
        guard let tunnel = session.tunnels[name] else { return }
        if !tunnel.readReplies(session.loop, to: target) { session.closeTunnel(tunnel) }
      }
    }
    try await tunnel.openResult.value()
  }

  /// Closes a tunnel if it is still open.
  func closeTunnel(_ tunnel: OpenSSHTunnel) {
    guard tunnels.removeValue(forKey: ObjectIdentifier(tunnel)) != nil else { return }
    tunnel.openResult.settle(.failure(failure ?? .disconnected(.open, serverMessage: nil)))
    if let watch = tunnel.watch { loop.unwatch(tunnel.control.descriptor, watch) }
    tunnel.control.close()
  }
}
