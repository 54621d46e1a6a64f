import HelixModel

/// Collects the keys to offer to a host.
///
/// Configured certificates and keys come first, followed by the remaining agent keys. Default key files come last, with
/// unencrypted keys before encrypted keys.
struct SigningKeys {
  /// A credential to try.
  enum Candidate: Sendable {
    case key(SigningKey)
    /// A key that only the system's `ssh` supports, with the reason.
    case openSSH(String)
  }

  private(set) var candidates: [Candidate] = []
  /// A message for each key or key source that cannot be used.
  private(set) var skipReasons: [String] = []

  private let agent: AgentConnection?
  private let files: KeyFiles
  private let settings: SSHSettings
  private var agentKeys: [AgentKey] = []
  private var addedKeys: Set<HostKey> = []

  /// - Throws: an `SSHError` if a required key file cannot be used.
  init(
    _ settings: SSHSettings, files: KeyFiles, agent: AgentConnection?
  ) async throws(SSHError) {
    (self.settings, self.files, self.agent) = (settings, files, agent)
    await loadAgentKeys()
    let named = try await loadConfiguredKeys()
    let defaults = settings.identityFiles.isEmpty ? await loadDefaults() : []
    await addCertificates(signedBy: named + defaults)
    for file in named { try addConfiguredKey(file) }
    if !settings.identitiesOnly { for held in agentKeys { add(held) } }
    for file in defaults where !file.isLocked { addOptionalKey(file) }
    for file in defaults where file.isLocked { addOptionalKey(file) }
    for case .key(let key) in candidates {
      if let other = key.withSHA256 { candidates.append(.key(other)) }
    }
  }
}

// MARK: - Sources

extension SigningKeys {
  private mutating func loadAgentKeys() async {
    guard let agent else {
      skipReasons.append("no ssh-agent (SSH_AUTH_SOCK is not set)")
      return
    }
    do {
      agentKeys = try await agent.keys()
      if agentKeys.isEmpty { skipReasons.append("ssh-agent has no keys") }
    } catch {
      if case .agent(let path, let reason) = error {
        skipReasons.append("ssh-agent at \(path): \(reason)")
      }
    }
  }

  /// Loads the configured key files.
  ///
  /// As in OpenSSH, a missing file is skipped if it was specified in ssh_config.
  private mutating func loadConfiguredKeys() async throws(SSHError) -> [KeyFile] {
    var loaded: [KeyFile] = []
    for path in settings.identityFiles {
      let isOptional = settings.optionalIdentityFiles.contains(path)
      switch await files.load(path) {
      case .success(let file?): loaded.append(file)
      case .success(nil) where isOptional: continue
      case .success(nil): throw .keyFile(.missing(path: path))
      case .failure(let problem) where isOptional: skipReasons.append(problem.summary)
      case .failure(let problem): throw .keyFile(problem)
      }
    }
    return loaded
  }

  private mutating func loadDefaults() async -> [KeyFile] {
    var loaded: [KeyFile] = []
    for path in settings.defaultIdentityFiles {
      switch await files.load(path) {
      case .success(let file): loaded += file.map { [$0] } ?? []
      case .failure(let problem): skipReasons.append(problem.summary)
      }
    }
    return loaded
  }
}

// MARK: - Candidates

extension SigningKeys {
  /// Adds the configured certificates.
  ///
  /// As in OpenSSH, these certificates are offered before any key.
  private mutating func addCertificates(signedBy files: [KeyFile]) async {
    for path in settings.certificateFiles {
      guard let key = await self.files.certificate(in: path) else {
        skipReasons.append("\(path): no certificate found")
        continue
      }
      guard let certificate = Certificate(key, path: path) else {
        skipReasons.append("\(path): not a user certificate")
        continue
      }
      let file = files.first { $0.publicKey == certificate.key }
      guard let signer = signer(for: certificate.key, file) else {
        skipReasons.append("\(certificate.name): no matching private key in a file or in ssh-agent")
        continue
      }
      add(certificate, signer)
    }
  }

  private mutating func add(_ certificate: Certificate, _ signer: SigningKey.Signer) {
    guard addedKeys.insert(certificate.encoded).inserted else { return }
    let algorithm = certificate.encoded.algorithm
    if SigningKey.isSupported(algorithm) {
      candidates.append(.key(SigningKey(certificate, signer: signer)))
    } else {
      deferToOpenSSH(certificate.name, algorithm)
    }
  }

  private mutating func addConfiguredKey(_ file: KeyFile) throws(SSHError) {
    guard !settings.optionalIdentityFiles.contains(file.path) else { return addOptionalKey(file) }
    guard !add(file) else { return }
    throw .keyFile(.missing(path: file.path))
  }

  private mutating func addOptionalKey(_ file: KeyFile) {
    if !add(file) { skipReasons.append(KeyFileProblem.missing(path: file.path).summary) }
  }

  /// Adds a file's key and then its certificate; returns false if no signer is available.
  private mutating func add(_ file: KeyFile) -> Bool {
    guard let signer = signer(for: file.publicKey, file) else {
      guard case .hardware = file.secret, let key = file.publicKey else { return false }
      deferToOpenSSH("key file \(file.path)", key.algorithm)
      return true
    }
    switch signer {
    case .agent(_, let key):
      if let held = agentKeys.first(where: { $0.key == key }) { add(held) }
    case .file:
      if file.publicKey.map({ addedKeys.insert($0).inserted }) ?? true {
        candidates.append(.key(SigningKey(file: file)))
      }
    }
    if let certificate = file.certificate { add(certificate, signer) }
    return true
  }

  private mutating func add(_ held: AgentKey) {
    guard let agent, addedKeys.insert(held.key).inserted else { return }
    let (key, algorithm) = (held.key, held.key.algorithm)
    if let bits = key.rsaBits, bits < PrivateKey.minimumRSABits {
      skipReasons.append("agent key \(key.fingerprint): an RSA key of \(bits) bits is too weak")
    } else if SigningKey.isSupported(algorithm) {
      candidates.append(.key(SigningKey(agent: agent, held)))
    } else if SigningKey.isOpenSSHOnly(algorithm) {
      deferToOpenSSH("agent key \(key.fingerprint)", algorithm)
    } else {
      skipReasons.append("agent key \(key.fingerprint): \(algorithm) is not supported")
    }
  }

  /// Marks a key as requiring the system's `ssh`, or skips the key if the transport is set to libssh2.
  private mutating func deferToOpenSSH(_ name: String, _ algorithm: String) {
    let reason = "\(SigningKey.libraryVersion) cannot use the \(name), which is \(algorithm)"
    if settings.transport == .libssh2 {
      skipReasons.append(reason)
    } else {
      candidates.append(.openSSH(reason))
    }
  }

  /// Returns the signer for a key, preferring the agent to avoid a passphrase prompt.
  private func signer(for key: HostKey?, _ file: KeyFile?) -> SigningKey.Signer? {
    if let key, let agent, agentKeys.contains(where: { $0.key == key }) {
      return .agent(agent, key)
    }
    switch file?.secret {
    case .unencrypted, .locked: return file.map(SigningKey.Signer.file)
    case .hardware, .absent, nil: return nil
    }
  }
}

extension KeyFile {
  /// Whether the private key requires a passphrase.
  var isLocked: Bool {
    if case .locked = secret { true } else { false }
  }
}
