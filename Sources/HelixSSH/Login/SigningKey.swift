private import CLibSSH2
import Glibc

/// A key or certificate to log in with, and what signs with it.
struct SigningKey: Sendable {
  enum Signer: Sendable {
    case agent(AgentConnection, HostKey)
    case file(KeyFile)
  }

  /// How an error names the key.
  let name: String
  let signer: Signer
  /// What the server is shown; nil when only unlocking the file can tell.
  let shown: HostKey?
  /// What a signature by RSA is hashed with.
  private var rsaSignature = "rsa-sha2-512"

  init(agent: AgentConnection, _ held: AgentKey) {
    let comment = held.comment.isEmpty ? "" : " \"\(held.comment)\""
    let certificate = Certificate(held.key, path: nil)
    name =
      certificate.map { "agent \($0.name)" }
      ?? "agent key \(held.key.typeName) \(held.key.fingerprint)\(comment)"
    signer = .agent(agent, held.key)
    shown = held.key
  }

  init(file: KeyFile) {
    let fingerprint = file.publicKey.map { " (\($0.typeName) \($0.fingerprint))" } ?? ""
    name = "key file \(file.path)\(fingerprint)"
    signer = .file(file)
    shown = file.publicKey
  }

  init(_ certificate: Certificate, signer: Signer) {
    name = certificate.name
    self.signer = signer
    shown = certificate.shown
  }

  /// Somebody may have to be asked before it can sign.
  var isLocked: Bool {
    if case .file(let file) = signer { file.isLocked } else { false }
  }

  /// The same key with the weaker hash, for servers that know no better; nil when it makes no
  /// difference.
  ///
  /// libssh2 1.10 ignores the hashes that a server announces, and OpenSSH can announce one that it refuses.
  var withOtherHash: SigningKey? {
    guard shown?.algorithm == "ssh-rsa" else { return nil }
    var other = self
    other.rsaSignature = "rsa-sha2-256"
    return other
  }

  /// The key as the server is shown it.
  ///
  /// libssh2 1.10 takes the signature's name from the key's own,
  /// which for RSA would mean SHA-1; OpenSSH accepts the key under the name of the better signature.
  func blob(of key: HostKey) -> [UInt8] {
    let namesHash = !Self.isAutomatic || rsaSignature == "rsa-sha2-256"
    guard namesHash, key.algorithm == "ssh-rsa" else { return key.blob }
    var reader = WireReader(key.blob)
    _ = reader.string()
    var blob: [UInt8] = []
    blob.appendString(rsaSignature.utf8)
    while let byte = reader.byte() { blob.append(byte) }
    return blob
  }
}

// MARK: - What libssh2 can do

extension SigningKey {
  /// From 1.11 on, libssh2 chooses RSA's hash by itself and knows more certificates.
  private static let isAutomatic = libssh2_version(0x010b00) != nil

  /// The linked libssh2, by its version.
  static let library = "libssh2 " + (libssh2_version(0).map { String(cString: $0) } ?? "")

  /// Keys that are neither certificates nor in hardware.
  static let plain: Set<String> = [
    "ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "ssh-rsa",
  ]

  /// Whether libssh2 can show a key of this sort to a server.
  static func isSupported(_ algorithm: String) -> Bool {
    if plain.contains(algorithm) { return true }
    guard algorithm.hasSuffix(Certificate.suffix) else { return false }
    let certified = String(algorithm.dropLast(Certificate.suffix.count))
    // With libssh2 1.11.0, OpenSSH refuses a login with an RSA certificate.
    if certified == "ssh-rsa" { return libssh2_version(0x010b01) != nil }
    return plain.contains(certified) && (isAutomatic || certified.hasPrefix("ecdsa-"))
  }

  /// Whether the system's `ssh` could show it instead.
  static func isOpenSSHOnly(_ algorithm: String) -> Bool {
    !isSupported(algorithm)
      && (algorithm.hasSuffix(Certificate.suffix) || algorithm.hasPrefix("sk-"))
  }
}

/// A signature that is made elsewhere while libssh2 asks for it again and again.
///
/// Lives inside one session's isolation.
final class Signature {
  enum State {
    case unasked
    case asked([UInt8])
    case waiting
    case made([UInt8])
    case failed(SSHError)
  }

  /// The key as the server is shown it.
  let blob: [UInt8]
  var state = State.unasked

  init(blob: [UInt8]) { self.blob = blob }

  /// What is to be signed, once.
  func takeRequest() -> [UInt8]? {
    guard case .asked(let data) = state else { return nil }
    state = .waiting
    return data
  }

  /// The algorithm that a request names; what is signed and what is said about it must agree.
  static func algorithm(in request: [UInt8]) -> String? {
    var reader = WireReader(request)
    guard reader.string() != nil, reader.byte() == 50, reader.string() != nil,
      reader.string() != nil, reader.string() != nil, reader.byte() == 1
    else { return nil }
    return reader.text()
  }

  /// What libssh2 calls for a signature.
  static let callback:
    @convention(c) (
      OpaquePointer?, UnsafeMutablePointer<UnsafeMutablePointer<UInt8>?>?,
      UnsafeMutablePointer<Int>?, UnsafePointer<UInt8>?, Int,
      UnsafeMutablePointer<UnsafeMutableRawPointer?>?
    ) -> Int32 = { _, signature, count, data, dataCount, context in
      guard let object = context?.pointee, let data else { return -1 }
      let me = Unmanaged<Signature>.fromOpaque(object).takeUnretainedValue()
      switch me.state {
      case .unasked:
        me.state = .asked(Array(UnsafeBufferPointer(start: data, count: dataCount)))
        return LIBSSH2_ERROR_EAGAIN
      case .asked, .waiting: return LIBSSH2_ERROR_EAGAIN
      case .failed: return -1
      case .made(let bytes):
        signature?.pointee = helix_copy(bytes, bytes.count)
        count?.pointee = bytes.count
        return 0
      }
    }
}

/// An OpenSSH certificate: a public key that an authority has signed for some users.
struct Certificate: Hashable, Sendable {
  /// The whole certificate, as servers are shown it.
  let shown: HostKey
  /// The key that it is about.
  let key: HostKey
  /// How an error names it.
  let name: String

  static let suffix = "-cert-v01@openssh.com"

  /// Takes a certificate apart; nil when it is none, or one for hosts.
  init?(_ shown: HostKey, path: String?) {
    let algorithm = shown.algorithm
    guard algorithm.hasSuffix(Self.suffix) else { return nil }
    let plain = String(algorithm.dropLast(Self.suffix.count))
    var reader = WireReader(shown.blob)
    guard reader.string() != nil, reader.string() != nil,
      let key = Self.key(plain, from: &reader), reader.bytes(8) != nil, reader.number() == 1,
      let id = reader.string(), reader.string() != nil, let start = reader.bytes(8),
      let end = reader.bytes(8)
    else { return nil }
    (self.shown, self.key) = (shown, key)
    let validity = Self.validity(start, end, now: UInt64(max(0, time(nil))))
    let place = path ?? "\(key.typeName) \(key.fingerprint)"
    name = "certificate \"\(printable(id))\" (\(place)\(validity))"
  }

  private static func key(_ plain: String, from reader: inout WireReader) -> HostKey? {
    let count: Int
    switch plain {
    case "ssh-ed25519": count = 1
    case "ssh-rsa", "sk-ssh-ed25519": count = 2
    case "sk-ecdsa-sha2-nistp256": count = 3
    default: count = plain.hasPrefix("ecdsa-sha2-") ? 2 : 0
    }
    let fields = (0..<count).compactMap { _ in reader.string() }
    guard count > 0, fields.count == count else { return nil }
    let isHardware = plain.hasPrefix("sk-")
    return HostKey(fields: [Array((plain + (isHardware ? "@openssh.com" : "")).utf8)] + fields)
  }

  /// Words for a time that is over or has not begun; servers only say no.
  private static func validity(_ start: [UInt8], _ end: [UInt8], now: UInt64) -> String {
    func number(_ bytes: [UInt8]) -> UInt64 { bytes.reduce(0) { $0 << 8 | UInt64($1) } }
    if now < number(start) { return ", not yet valid" }
    return now >= number(end) ? ", expired" : ""
  }
}

extension HostKey {
  /// The private half never leaves a token.
  var isHardware: Bool { algorithm.hasPrefix("sk-") }
}
