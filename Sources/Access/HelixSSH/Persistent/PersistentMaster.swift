import Glibc
import HelixModel
import HelixSystem

/// The files that belong to an `ssh` master with ControlPersist.
///
/// The master is not necessarily running.
struct PersistentMaster: Sendable {
  static let recordSuffix = ".host"

  /// The path of the record file, which stores the host name and login target for the `connections` command.
  ///
  /// The file's modification time is the time of the last remote command. A run locks the file while starting the
  /// master.
  let recordPath: String

  /// The master's control socket.
  var socket: String { "\(recordPath.dropLast(Self.recordSuffix.count)).mux" }

  /// The open connection, or nil if the master is not running.
  ///
  /// This property performs blocking I/O.
  var connection: PersistentConnection? {
    guard ControlSocket.isListening(at: socket), let bytes = try? LocalFile.read(recordPath),
      let age = Self.age(of: socket), let idle = Self.age(of: recordPath)
    else { return nil }
    let fields = bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    guard fields.count == 2 else { return nil }
    return PersistentConnection(host: HostName(fields[0]), target: fields[1], age: age, idle: idle)
  }

  /// Writes the host name and login target to the locked record file.
  func writeRecord(_ settings: SSHSettings, in file: Int32) throws(SystemError) {
    guard ftruncate(file, 0) == 0 else { throw .current }
    try LocalFile.write("\(settings.host.rawValue)\0\(settings.target)".utf8, to: file)
  }

  /// Resets the idle time shown by the `connections` command.
  func markUsed() { utimes(recordPath, nil) }

  /// Stops the master.
  ///
  /// If other runs are using the master, their commands are terminated too.
  func stop() async {
    await ControlSocket.stopListener(at: socket)
  }

  /// Stops the master and removes its files.
  ///
  /// The files are kept if a run is already starting a new master.
  func remove() async {
    await stop()
    _ = try? await FileLock.withLock(recordPath) { _ in
      guard !ControlSocket.isListening(at: socket) else { return }
      for path in [socket, recordPath] { unlink(path) }
    }
  }

  private static func age(of path: String) -> Duration? {
    var status = stat()
    guard lstat(path, &status) == 0 else { return nil }
    return .seconds(max(0, time(nil) - status.st_mtim.tv_sec))
  }
}

extension ControlSocket {
  /// The time to wait for a process to exit after a stop request.
  private static let stopTimeoutMilliseconds: Int32 = 10_000

  /// Returns whether a process listens on a Unix stream socket.
  ///
  /// The check uses a datagram socket, because a real connection would restart the master's ControlPersist timer. The
  /// `connect` call always fails: with EPROTOTYPE if there is a listener, and with ECONNREFUSED otherwise.
  static func isListening(at path: String) -> Bool {
    let probe = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard probe >= 0 else { return false }
    defer { Glibc.close(probe) }
    return UnixAddress(path)?.connect(probe) == -1 && errno == EPROTOTYPE
  }

  /// Sends a stop request to a socket and waits for the listener to disconnect.
  ///
  /// Does nothing if no process is listening.
  static func stopListener(at path: String) async {
    await blocking {
      guard let socket = ControlSocket(path) else { return }
      defer { socket.close() }
      guard socket.send(ControlProtocol.terminateRequest(), streams: []) else { return }
      // Wait for the hangup without reading replies. `poll` reports POLLHUP even if no events are requested.
      var hangup = pollfd(fd: socket.descriptor, events: 0, revents: 0)
      while poll(&hangup, 1, stopTimeoutMilliseconds) < 0, errno == EINTR {}
    }
  }
}
