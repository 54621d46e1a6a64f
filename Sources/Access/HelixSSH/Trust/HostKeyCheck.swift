/// Decides whether a host key is trusted, and which algorithms to request.
struct HostKeyCheck: Sendable {
  /// The result of verifying a host key.
  enum Verdict: Hashable, Sendable {
    case trusted
    /// The key is unknown, and the policy accepts new keys.
    case acceptNew
    case refused(HostKeyProblem)
  }

  /// The host's name in known_hosts.
  let name: String
  let knownEntries: KnownHosts.LookupResult
  let policy: HostKeyPolicy
  /// The known_hosts file that new keys are added to.
  let file: String?
  /// The key pinned in the inventory; if set, no other key is trusted.
  var pinned: HostKey?

  /// Returns the host key algorithms to offer.
  ///
  /// Key types listed in known_hosts come first, so that the host presents a known key.
  func algorithms(supported: [String]) -> Result<[String], HostKeyProblem> {
    if let refusal = preflightProblem(supported: supported) { return .failure(refusal) }
    let wanted = Self.preferredAlgorithms.filter(supported.contains)
    if let pinned {
      return .success(wanted.filter(Self.signatureAlgorithms(with: pinned.algorithm).contains))
    }
    // Rank a key type lower if any known key of that type is revoked, even if another key of that type is valid. ssh
    // does the same (order_hostkeyalgs in sshconnect2.c).
    let known = knownEntries.keys + knownEntries.keysWithoutPort
    let good = signatureAlgorithms(with: known.filter { !isRevoked($0.key) })
    let withRevokedKey = signatureAlgorithms(with: known.filter { isRevoked($0.key) })
    let groups = [
      wanted.filter { good.contains($0) && !withRevokedKey.contains($0) },
      wanted.filter { good.contains($0) && withRevokedKey.contains($0) },
      wanted.filter { !good.contains($0) },
    ]
    return .success(groups.flatMap(\.self))
  }

  private func isRevoked(_ key: HostKey) -> Bool { knownEntries.revoked.contains { $0.key == key } }

  private func signatureAlgorithms(with keys: [KnownHosts.KnownKey]) -> Set<String> {
    Set(keys.flatMap { Self.signatureAlgorithms(with: $0.key.algorithm) })
  }

  private func preflightProblem(supported: [String]) -> HostKeyProblem? {
    func isUsable(_ key: HostKey) -> Bool {
      Self.signatureAlgorithms(with: key.algorithm).contains {
        supported.contains($0) && Self.preferredAlgorithms.contains($0)
      }
    }
    if let pinned {
      return isUsable(pinned) ? nil : .pinUnsupported(pinned, name: name)
    }
    if knownEntries.keys.isEmpty, knownEntries.keysWithoutPort.isEmpty,
      let place = knownEntries.authorities.first
    {
      return .onlyAuthority(name: name, at: place)
    }
    // If all known keys are revoked, connect anyway. The error can then name the key that the host presents.
    let good = knownEntries.keys.filter { !isRevoked($0.key) }
    return good.isEmpty || good.contains { isUsable($0.key) }
      ? nil : .onlyUnsupported(name: name, known: good)
  }

  /// Verifies the key that the host presented.
  func verdict(on key: HostKey) -> Verdict {
    if let revoked = knownEntries.revoked.first(where: { $0.key == key }) {
      return .refused(.revoked(key, at: revoked.place))
    }
    if let pinned {
      return key == pinned ? .trusted : .refused(.notPinned(key, name: name, pinned: pinned))
    }
    if (knownEntries.keys + knownEntries.keysWithoutPort).contains(where: { $0.key == key }) {
      return .trusted
    }
    guard knownEntries.keys.isEmpty else {
      return .refused(.changed(key, name: name, known: knownEntries.keys))
    }
    switch policy {
    case .strict: return .refused(.unknown(key, name: name, file: file))
    case .acceptNew: return .acceptNew
    }
  }

  /// The host key algorithms in order of preference, excluding the obsolete SHA-1 and DSA.
  static let preferredAlgorithms = [
    "ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521",
    "rsa-sha2-512", "rsa-sha2-256",
  ]

  /// Returns the signature algorithms for a key type.
  private static func signatureAlgorithms(with algorithm: String) -> [String] {
    algorithm == "ssh-rsa" ? ["rsa-sha2-512", "rsa-sha2-256"] : [algorithm]
  }
}

/// The policy for host keys that are not in known_hosts.
package enum HostKeyPolicy: Hashable, Sendable {
  /// Rejects unknown keys.
  case strict
  /// Adds unknown keys to known_hosts and trusts them.
  case acceptNew
}
