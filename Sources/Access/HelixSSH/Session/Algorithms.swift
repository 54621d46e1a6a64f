private import CLibSSH2

/// The algorithms that the client can offer with the linked libssh2.
///
/// Algorithms that use SHA-1, MD5, CBC or DSA are never offered.
enum Algorithms {
  /// An algorithm category in the SSH negotiation.
  enum Purpose: String, CaseIterable, Sendable {
    case keyExchange = "key exchange"
    case hostKey = "host key"
    case cipher
    case mac = "MAC"
  }

  /// The algorithms that the linked libssh2 supports.
  static let available: [Purpose: [String]] = {
    guard SSHSession.isLibraryReady, let session = libssh2_session_init_ex(nil, nil, nil, nil)
    else { return [:] }
    defer { libssh2_session_free(session) }
    return Dictionary(
      uniqueKeysWithValues: Purpose.allCases.map { ($0, supported(by: session, for: $0)) })
  }()

  /// Returns the algorithms that the linked libssh2 supports for one purpose.
  static func supported(by session: OpaquePointer, for purpose: Purpose) -> [String] {
    var list: UnsafeMutablePointer<UnsafePointer<CChar>?>?
    let count = libssh2_session_supported_algs(session, purpose.methods[0], &list)
    guard count > 0, let list else { return [] }
    defer { libssh2_free(session, list) }
    return (0..<Int(count)).compactMap { list[$0].map { String(cString: $0) } }
  }
}

extension Algorithms.Purpose {
  /// All algorithms that may be offered, in order of preference.
  var defaults: [String] {
    switch self {
    case .keyExchange:
      [
        "curve25519-sha256", "curve25519-sha256@libssh.org", "ecdh-sha2-nistp256",
        "ecdh-sha2-nistp384", "ecdh-sha2-nistp521", "diffie-hellman-group16-sha512",
        "diffie-hellman-group18-sha512", "diffie-hellman-group14-sha256",
        "diffie-hellman-group-exchange-sha256",
      ]
    case .hostKey: HostKeyCheck.preferredAlgorithms
    case .cipher:
      [
        "aes128-gcm@openssh.com", "aes256-gcm@openssh.com", "chacha20-poly1305@openssh.com",
        "aes128-ctr", "aes256-ctr", "aes192-ctr",
      ]
    case .mac:
      [
        "hmac-sha2-256-etm@openssh.com", "hmac-sha2-512-etm@openssh.com", "hmac-sha2-256",
        "hmac-sha2-512",
      ]
    }
  }

  /// The ssh_config keyword that selects these algorithms.
  var keyword: String {
    switch self {
    case .keyExchange: "KexAlgorithms"
    case .hostKey: "HostKeyAlgorithms"
    case .cipher: "Ciphers"
    case .mac: "MACs"
    }
  }

  /// The libssh2 method constants for this purpose.
  ///
  /// Ciphers and MACs have a separate constant for each direction.
  var methods: [Int32] {
    switch self {
    case .keyExchange: [LIBSSH2_METHOD_KEX]
    case .hostKey: [LIBSSH2_METHOD_HOSTKEY]
    case .cipher: [LIBSSH2_METHOD_CRYPT_CS, LIBSSH2_METHOD_CRYPT_SC]
    case .mac: [LIBSSH2_METHOD_MAC_CS, LIBSSH2_METHOD_MAC_SC]
    }
  }
}

/// A failed negotiation: the algorithm category and each side's list.
struct AlgorithmMismatch: Hashable, Sendable {
  let purpose: String
  let serverAlgorithms: [String]
  /// The algorithms that libssh2 offered.
  ///
  /// Nil for the system's `ssh`, which logs only the server's algorithms.
  let clientAlgorithms: [String]?
}

extension AlgorithmMismatch {
  /// Finds the first category in which the client and server share no algorithm.
  ///
  /// Returns nil if every category has a common algorithm.
  init?(offer: PeerGreeting.AlgorithmOffer, ours: PeerGreeting.AlgorithmOffer) {
    let purpose = Algorithms.Purpose.allCases.first {
      Set(offer[$0] ?? []).isDisjoint(with: ours[$0] ?? [])
    }
    guard let purpose else { return nil }
    self.init(
      purpose: purpose.rawValue, serverAlgorithms: offer[purpose] ?? [],
      clientAlgorithms: ours[purpose] ?? [])
  }
}
