import Glibc

/// The subset of OpenSSH's multiplexing protocol (PROTOCOL.mux) that is needed to run commands.
enum ControlProtocol {
  static let version = 4
  private static let hello = 0x0000_0001
  private static let newSession = 0x1000_0002
  private static let terminate = 0x1000_0005
  private static let newStdioForward = 0x1000_0008
  /// The request ID, which is constant because each connection carries one request.
  private static let requestID = 1

  /// A reply from the master.
  enum Reply: Hashable, Sendable {
    case hello(version: Int)
    /// The command was sent to the host.
    case opened
    case refused(reason: String)
    case status(Int)
    /// A reply that is irrelevant to running commands.
    case other
  }

  /// Encodes a request to run a command.
  ///
  /// The caller must send the stdin, stdout and stderr descriptors after the request. The master forwards only the
  /// `NAME=value` variables that match its `SendEnv` option.
  static func sessionRequest(for command: String, variables: [String] = []) -> [UInt8] {
    var body: [UInt8] = []
    body.appendString([])
    // Request no TTY, X11, subsystem or escape character. Request agent forwarding, which takes effect only if the
    // master allows it.
    for flag in [0, 0, 1, 0] { body.appendUInt32(flag) }
    body.appendUInt32(0xffff_ffff)
    body.appendString([])
    body.appendString(command.utf8)
    for variable in variables { body.appendString(variable.utf8) }
    return helloAndRequest(newSession, body)
  }

  /// Encodes a request to forward stdio to another host.
  ///
  /// The caller must send the input and output descriptors after the request.
  static func stdioForwardRequest(to host: String, port: Int) -> [UInt8] {
    var body: [UInt8] = []
    body.appendString([])
    body.appendString(host.utf8)
    body.appendUInt32(port)
    return helloAndRequest(newStdioForward, body)
  }

  /// Encodes a request for the master to exit.
  static func terminateRequest() -> [UInt8] { helloAndRequest(terminate, []) }

  private static func helloAndRequest(_ kind: Int, _ body: [UInt8]) -> [UInt8] {
    packet(hello, version, []) + packet(kind, requestID, body)
  }

  private static func packet(_ kind: Int, _ number: Int, _ body: [UInt8]) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.appendUInt32(8 + body.count)
    bytes.appendUInt32(kind)
    bytes.appendUInt32(number)
    return bytes + body
  }

  /// Sends a descriptor to the master with `SCM_RIGHTS` and a one-byte payload; returns false on failure.
  static func passDescriptor(_ descriptor: Int32, over socket: Int32) -> Bool {
    let header = MemoryLayout<cmsghdr>.size
    let room = header + 8
    return withUnsafeTemporaryAllocation(byteCount: room, alignment: 8) { control in
      withUnsafeTemporaryAllocation(byteCount: 1, alignment: 1) { byte in
        byte[0] = 0
        control.initializeMemory(as: UInt8.self, repeating: 0)
        var rights = cmsghdr()
        rights.cmsg_len = header + MemoryLayout<Int32>.size
        rights.cmsg_level = SOL_SOCKET
        rights.cmsg_type = Int32(SCM_RIGHTS)
        control.storeBytes(of: rights, as: cmsghdr.self)
        control.storeBytes(of: descriptor, toByteOffset: header, as: Int32.self)
        var data = iovec(iov_base: byte.baseAddress, iov_len: 1)
        return withUnsafeMutablePointer(to: &data) { data in
          var message = msghdr()
          message.msg_iov = data
          message.msg_iovlen = 1
          message.msg_control = control.baseAddress
          message.msg_controllen = room
          return sendmsg(socket, &message, Int32(MSG_NOSIGNAL)) == 1
        }
      }
    }
  }
}

extension ControlProtocol {
  /// Splits the master's byte stream into replies.
  struct Reader {
    private var bytes: [UInt8] = []

    mutating func take(_ new: UnsafeRawBufferPointer) { bytes += new }

    /// Returns the next complete reply, if any.
    mutating func next() -> Reply? {
      var reader = WireReader(bytes)
      guard let body = reader.readByteString() else { return nil }
      bytes.removeFirst(4 + body.count)
      return Self.parseReply(body)
    }

    private static func parseReply(_ body: [UInt8]) -> Reply {
      var reader = WireReader(body)
      let kind = reader.readUInt32()
      // Do not check the request or session ID, because a connection has only one request and one session.
      guard let number = reader.readUInt32() else { return .other }
      switch kind {
      case hello: return .hello(version: number)
      case 0x8000_0002, 0x8000_0003:
        return .refused(reason: reader.readUTF8String() ?? "no reason given")
      case 0x8000_0004: return .status(reader.readUInt32() ?? 255)
      case 0x8000_0006: return .opened
      default: return .other
      }
    }
  }
}

/// A connection to a master's control socket, for one command.
struct ControlSocket {
  let descriptor: Int32

  /// Connects without blocking; returns nil on failure.
  init?(_ path: String) {
    guard let address = UnixAddress(path) else { return nil }
    let type = SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
    descriptor = socket(AF_UNIX, Int32(type), 0)
    guard descriptor >= 0 else { return nil }
    guard address.connect(descriptor) == 0 else {
      Glibc.close(descriptor)
      return nil
    }
  }

  /// Sends a request and its descriptors; returns false on failure.
  func send(_ request: [UInt8], streams: [Int32]) -> Bool {
    // A request is much smaller than the socket buffer, so one send is enough.
    let sent = Glibc.send(descriptor, request, request.count, Int32(MSG_NOSIGNAL))
    return sent == request.count
      && streams.allSatisfy { ControlProtocol.passDescriptor($0, over: descriptor) }
  }

  func close() { Glibc.close(descriptor) }
}
