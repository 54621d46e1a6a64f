/// The banner and algorithm lists that a peer sends before encryption starts.
///
/// They are recorded here for handshake error messages, because libssh2 does not retain them.
struct PeerGreeting {
  /// The algorithms that one side offers, by purpose.
  typealias AlgorithmOffer = [Algorithms.Purpose: [String]]

  private enum Stage { case lines, packet, finished }

  /// The maximum number of bytes that a peer may send before its SSH version line.
  private static let lineLimit = 32 * 1024
  private static let packetLimit = 64 * 1024

  private(set) var firstLine: String?
  /// The line that starts with `SSH-`.
  private(set) var version: String?
  /// The peer's algorithms, used only in handshake errors.
  var offer: AlgorithmOffer?
  /// Whether the peer exceeded `lineLimit` without sending an SSH version line.
  private(set) var isNotSSH = false
  private var stage = Stage.lines
  private var buffer: [UInt8] = []
  private var parsedByteCount = 0

  /// Parses the next received bytes.
  mutating func parse(_ bytes: UnsafeRawBufferPointer) {
    guard stage != .finished else { return }
    buffer.append(contentsOf: bytes)
    if stage == .lines { readLines() }
    if stage == .packet { readPacket() }
  }

  private mutating func readLines() {
    while let end = buffer.firstIndex(of: UInt8(ascii: "\n")) {
      let line = printable(buffer[..<end])
      parsedByteCount += end + 1
      buffer.removeFirst(end + 1)
      if firstLine == nil { firstLine = line }
      if line.hasPrefix("SSH-") {
        version = line
        stage = .packet
        return
      }
    }
    if parsedByteCount + buffer.count > Self.lineLimit {
      if firstLine == nil { firstLine = printable(buffer.prefix(80)) }
      isNotSSH = true
      finish()
    }
  }

  /// Parses a KEXINIT packet: length, padding length, message number 20, cookie and ten name lists.
  private mutating func readPacket() {
    var reader = WireReader(buffer)
    guard let length = reader.readUInt32() else { return }
    guard length < Self.packetLimit else { return finish() }
    guard let body = reader.readBytes(length) else { return }
    defer { finish() }
    reader = WireReader(body)
    guard reader.readByte() != nil, reader.readByte() == 20, reader.readBytes(16) != nil,
      let keyExchange = reader.readPrintableNameList(),
      let hostKey = reader.readPrintableNameList(),
      reader.readNameList() != nil, let cipher = reader.readPrintableNameList(),
      reader.readNameList() != nil, let mac = reader.readPrintableNameList()
    else { return }
    offer = [.keyExchange: keyExchange, .hostKey: hostKey, .cipher: cipher, .mac: mac]
  }

  private mutating func finish() {
    stage = .finished
    buffer = []
  }

  /// The first line received, even if it has no line ending.
  ///
  /// Nil if the peer sent nothing, or only part of an SSH version line.
  var receivedText: String? {
    let isGreeting = "SSH-".utf8.elementsEqual(buffer.prefix(4))
    return firstLine ?? (buffer.isEmpty || isGreeting ? nil : printable(buffer.prefix(80)))
  }
}

/// The number of bytes that `printable` keeps.
let printableLimit = 400

/// Converts untrusted bytes to a single line without terminal control sequences.
func printable(_ bytes: some Collection<UInt8>) -> String {
  var text = ""
  for scalar in String(decoding: bytes.prefix(printableLimit), as: UTF8.self).unicodeScalars {
    switch scalar.properties.generalCategory {
    case .control, .format, .surrogate, .privateUse, .unassigned, .lineSeparator,
      .paragraphSeparator:
      if scalar != "\r" { text.unicodeScalars.append("\u{FFFD}") }
    default: text.unicodeScalars.append(scalar)
    }
  }
  return text
}

extension WireReader {
  /// Reads a name list and sanitizes it for display.
  fileprivate mutating func readPrintableNameList() -> [String]? {
    readNameList().map { $0.map { printable($0.utf8) } }
  }
}
