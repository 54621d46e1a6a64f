private import CLibSSH2
import Glibc

/// A key or certificate for authentication, with the private key or agent that signs for it.
struct SigningKey: Sendable {
  enum Signer: Sendable {
    case agent(AgentConnection, HostKey)
    case file(KeyFile)
  }

  /// The key's name in error messages.
  let name: String
  let signer: Signer
  /// The public key or certificate to offer; nil if the key file must be decrypted first.
  let offeredKey: HostKey?
  /// The signature algorithm for RSA keys.
  private var rsaSignatureAlgorithm = "rsa-sha2-512"

  init(agent: AgentConnection, _ held: AgentKey) {
    let comment = held.comment.isEmpty ? "" : " \"\(held.comment)\""
    let certificate = Certificate(held.key, path: nil)
    name =
      certificate.map { "agent \($0.name)" }
      ?? "agent key \(held.key.typeName) \(held.key.fingerprint)\(comment)"
    signer = .agent(agent, held.key)
    offeredKey = held.key
  }

  init(file: KeyFile) {
    let fingerprint = file.publicKey.map { " (\($0.typeName) \($0.fingerprint))" } ?? ""
    name = "key file \(file.path)\(fingerprint)"
    signer = .file(file)
    offeredKey = file.publicKey
  }

  init(_ certificate: Certificate, signer: Signer) {
    name = certificate.name
    self.signer = signer
    offeredKey = certificate.encoded
  }

  /// Whether signing may require a passphrase prompt.
  var isLocked: Bool {
    if case .file(let file) = signer { file.isLocked } else { false }
  }

  /// A copy that signs with SHA-256, for servers that reject SHA-512; nil for non-RSA keys.
  ///
  /// The hash cannot be chosen in advance. libssh2 1.10 ignores the hashes announced by the server, and OpenSSH can
  /// announce a hash and then reject it.
  var withSHA256: SigningKey? {
    guard offeredKey?.algorithm == "ssh-rsa" else { return nil }
    var other = self
    other.rsaSignatureAlgorithm = "rsa-sha2-256"
    return other
  }

  /// Returns the public key blob to send to the server.
  ///
  /// libssh2 1.10 derives the signature algorithm from the key type, which means SHA-1 for RSA. This method therefore
  /// replaces the key type in the blob with the name of a SHA-2 algorithm, which OpenSSH accepts.
  func blob(of key: HostKey) -> [UInt8] {
    let needsHashInKeyType = !Self.negotiatesRSAHash || rsaSignatureAlgorithm == "rsa-sha2-256"
    guard needsHashInKeyType, key.algorithm == "ssh-rsa" else { return key.blob }
    var reader = WireReader(key.blob)
    _ = reader.readByteString()
    var blob: [UInt8] = []
    blob.appendString(rsaSignatureAlgorithm.utf8)
    while let byte = reader.readByte() { blob.append(byte) }
    return blob
  }
}

// MARK: - libssh2 capabilities

extension SigningKey {
  /// Whether libssh2 is 1.11 or later, which negotiates the RSA hash and supports more certificate types.
  private static let negotiatesRSAHash = libssh2_version(0x010b00) != nil

  /// The name and version of the linked libssh2.
  static let libraryVersion = "libssh2 " + (libssh2_version(0).map { String(cString: $0) } ?? "")

  /// The supported key types, excluding certificates and hardware keys.
  static let plainKeyTypes: Set<String> = [
    "ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "ssh-rsa",
  ]

  /// Returns whether libssh2 can authenticate with a key type.
  static func isSupported(_ algorithm: String) -> Bool {
    if plainKeyTypes.contains(algorithm) { return true }
    guard algorithm.hasSuffix(Certificate.suffix) else { return false }
    let certified = String(algorithm.dropLast(Certificate.suffix.count))
    // With libssh2 1.11.0, OpenSSH refuses a login with an RSA certificate.
    if certified == "ssh-rsa" { return libssh2_version(0x010b01) != nil }
    return plainKeyTypes.contains(certified) && (negotiatesRSAHash || certified.hasPrefix("ecdsa-"))
  }

  /// Returns whether only the system's `ssh` supports a key type.
  static func isOpenSSHOnly(_ algorithm: String) -> Bool {
    !isSupported(algorithm)
      && (algorithm.hasSuffix(Certificate.suffix) || algorithm.hasPrefix("sk-"))
  }
}

/// A signature that is computed asynchronously while libssh2 polls for it.
///
/// Confined to the session's actor.
final class PendingSignature {
  enum State {
    case idle
    case requested([UInt8])
    case waiting
    case signed([UInt8])
    case failed(SSHError)
  }

  /// The public key blob that is sent to the server.
  let blob: [UInt8]
  var state = State.idle

  init(blob: [UInt8]) { self.blob = blob }

  /// Returns the data to sign, or nil if no new request is pending.
  func takeRequest() -> [UInt8]? {
    guard case .requested(let data) = state else { return nil }
    state = .waiting
    return data
  }

  /// Returns the signature algorithm specified in an authentication request.
  static func algorithm(in request: [UInt8]) -> String? {
    var reader = WireReader(request)
    guard reader.readByteString() != nil, reader.readByte() == 50, reader.readByteString() != nil,
      reader.readByteString() != nil, reader.readByteString() != nil, reader.readByte() == 1
    else { return nil }
    return reader.readUTF8String()
  }

  /// The signing callback for libssh2.
  static let callback:
    @convention(c) (
      OpaquePointer?, UnsafeMutablePointer<UnsafeMutablePointer<UInt8>?>?,
      UnsafeMutablePointer<Int>?, UnsafePointer<UInt8>?, Int,
      UnsafeMutablePointer<UnsafeMutableRawPointer?>?
    ) -> Int32 = { _, signature, count, data, dataCount, context in
      guard let object = context?.pointee, let data else { return -1 }
      let me = Unmanaged<PendingSignature>.fromOpaque(object).takeUnretainedValue()
      switch me.state {
      case .idle:
        me.state = .requested(Array(UnsafeBufferPointer(start: data, count: dataCount)))
        return LIBSSH2_ERROR_EAGAIN
      case .requested, .waiting: return LIBSSH2_ERROR_EAGAIN
      case .failed: return -1
      case .signed(let bytes):
        signature?.pointee = helix_copy(bytes, bytes.count)
        count?.pointee = bytes.count
        return 0
      }
    }
}

/// An OpenSSH user certificate: a public key signed by a certificate authority.
struct Certificate: Hashable, Sendable {
  /// The encoded certificate that is offered to servers.
  let encoded: HostKey
  /// The certified public key.
  let key: HostKey
  /// The certificate's name in error messages.
  let name: String

  static let suffix = "-cert-v01@openssh.com"

  /// Parses a user certificate; returns nil for a host certificate or invalid data.
  init?(_ shown: HostKey, path: String?) {
    let algorithm = shown.algorithm
    guard algorithm.hasSuffix(Self.suffix) else { return nil }
    let plain = String(algorithm.dropLast(Self.suffix.count))
    var reader = WireReader(shown.blob)
    guard reader.readByteString() != nil, reader.readByteString() != nil,
      let key = Self.readCertifiedKey(plain, from: &reader), reader.readBytes(8) != nil,
      reader.readUInt32() == 1,
      let id = reader.readByteString(), reader.readByteString() != nil,
      let start = reader.readBytes(8),
      let end = reader.readBytes(8)
    else { return nil }
    (self.encoded, self.key) = (shown, key)
    let validity = Self.validityNote(start, end, now: UInt64(max(0, time(nil))))
    let place = path ?? "\(key.typeName) \(key.fingerprint)"
    name = "certificate \"\(printable(id))\" (\(place)\(validity))"
  }

  private static func readCertifiedKey(_ plain: String, from reader: inout WireReader) -> HostKey? {
    let count: Int
    switch plain {
    case "ssh-ed25519": count = 1
    case "ssh-rsa", "sk-ssh-ed25519": count = 2
    case "sk-ecdsa-sha2-nistp256": count = 3
    default: count = plain.hasPrefix("ecdsa-sha2-") ? 2 : 0
    }
    let fields = (0..<count).compactMap { _ in reader.readByteString() }
    guard count > 0, fields.count == count else { return nil }
    let isHardware = plain.hasPrefix("sk-")
    return HostKey(fields: [Array((plain + (isHardware ? "@openssh.com" : "")).utf8)] + fields)
  }

  /// Returns a note for error messages if the certificate is expired or not yet valid.
  ///
  /// Servers do not report why they reject a certificate.
  private static func validityNote(_ start: [UInt8], _ end: [UInt8], now: UInt64) -> String {
    func bigEndianValue(_ bytes: [UInt8]) -> UInt64 { bytes.reduce(0) { $0 << 8 | UInt64($1) } }
    if now < bigEndianValue(start) { return ", not yet valid" }
    return now >= bigEndianValue(end) ? ", expired" : ""
  }
}

extension HostKey {
  /// Whether the private key is on a hardware token.
  var isHardware: Bool { algorithm.hasPrefix("sk-") }
}
