import Glibc
import HelixModel
import HelixSystem

/// The files of one `ssh` master with ControlPersist, whether or not it is running.
struct PersistentMaster: Sendable {
  static let recordSuffix = ".host"

  /// The file with the host's name and login, for `connections`.
  ///
  /// Its modification time is that of the last command. A run locks it while it starts the master.
  let record: String

  /// The master's control socket.
  var socket: String { "\(record.dropLast(Self.recordSuffix.count)).mux" }

  /// The open connection, or nil if the master is not running; blocks.
  var connection: PersistentConnection? {
    guard ControlSocket.isListening(at: socket), let bytes = try? LocalFile.read(record),
      let age = Self.age(of: socket), let idle = Self.age(of: record)
    else { return nil }
    let fields = bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    guard fields.count == 2 else { return nil }
    return PersistentConnection(host: HostName(fields[0]), target: fields[1], age: age, idle: idle)
  }

  /// Writes the record through its locked descriptor.
  func describe(_ settings: SSHSettings, in file: Int32) throws(SystemError) {
    guard ftruncate(file, 0) == 0 else { throw .current }
    try LocalFile.write("\(settings.host.rawValue)\0\(settings.target)".utf8, to: file)
  }

  /// Resets the idle time that `connections` shows.
  func markUsed() { utimes(record, nil) }

  /// Stops the master, which also terminates the commands of other runs that use it.
  func stop() async {
    await ControlSocket.stopListener(at: socket, with: ControlProtocol.terminateRequest())
  }

  /// Stops the master and removes its files, unless a run is starting another.
  func remove() async {
    await stop()
    _ = try? await FileLock.withLock(record) { _ in
      guard !ControlSocket.isListening(at: socket) else { return }
      for path in [socket, record] { unlink(path) }
    }
  }

  private static func age(of path: String) -> Duration? {
    var status = stat()
    guard lstat(path, &status) == 0 else { return nil }
    return .seconds(max(0, time(nil) - status.st_mtim.tv_sec))
  }
}

extension ControlSocket {
  /// Time for a process to exit after a request.
  private static let stopTimeoutMilliseconds: Int32 = 10_000

  /// Returns whether a process listens on a Unix stream socket.
  ///
  /// A connection would restart a master's ControlPersist timer. A datagram socket never connects:
  /// Linux returns EPROTOTYPE if there is a listener, and ECONNREFUSED if there is none.
  static func isListening(at path: String) -> Bool {
    let probe = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard probe >= 0 else { return false }
    defer { Glibc.close(probe) }
    return UnixAddress(path)?.connect(probe) == -1 && errno == EPROTOTYPE
  }

  /// Sends a request to the listener of a socket, if there is one, and waits until it disconnects.
  static func stopListener(at path: String, with request: [UInt8]) async {
    await blocking {
      guard let socket = ControlSocket(path) else { return }
      defer { socket.close() }
      guard socket.send(request, streams: []) else { return }
      // POLLHUP is always reported, so replies need not be read.
      var hangup = pollfd(fd: socket.descriptor, events: 0, revents: 0)
      while poll(&hangup, 1, stopTimeoutMilliseconds) < 0, errno == EINTR {}
    }
  }
}
