private import CLibSSH2
import HelixModel

/// A host key that was added to known_hosts during the login.
struct AcceptedHostKey: Hashable, Sendable {
  var fingerprint: String
  /// The known_hosts file that the key was added to.
  var file: String
}

extension SSHSession {
  /// Performs the handshake, verifies the host key and authenticates, all within the login timeout.
  func logIn(_ settings: SSHSettings, keyStore: KeyStore) async throws -> AcceptedHostKey? {
    deadline = LoginDeadline(limit: settings.loginTimeout)
    resumeDeadline()
    defer {
      pauseDeadline()
      deadline = nil
    }
    return try await withTaskCancellationHandler {
      try createLibssh2Session()
      let check = try await keyStore.hostKeyCheck(for: settings)
      try await exchangeKeys(check, settings)
      let accepted = try await checkHostKey(check, keyStore)
      stage = .logIn
      transport.finishKeyExchange()
      clientAlgorithms = [:]
      try await authenticate(settings, keyStore.keyFiles)
      stage = .run
      keepAlive(every: settings.serverAliveInterval, maxMissed: settings.serverAliveCountMax)
      return accepted
    } onCancel: {
      loop.execute { self.assumeIsolated { $0.fail(.closed) } }
    }
  }

  private func exchangeKeys(
    _ check: HostKeyCheck, _ settings: SSHSettings
  ) async throws(SSHError) {
    guard let handle else { throw .closed }
    let supported = Algorithms.supported(by: handle, for: .hostKey)
    let hostKeys: [String]
    switch check.algorithms(supported: supported) {
    case .success(let algorithms): hostKeys = algorithms
    case .failure(let problem):
      if let reason = problem.openSSHReason, settings.transport != .libssh2 {
        throw .needsOpenSSH(reason)
      }
      throw .hostKey(problem)
    }
    for purpose in Algorithms.Purpose.allCases {
      let defaults = purpose == .hostKey ? hostKeys : purpose.defaults
      let usable = setPreferredAlgorithms(
        settings.algorithms.applied(purpose, to: defaults), for: purpose)
      // Fail if the list is empty, because libssh2 would fall back to its own defaults.
      guard !usable.isEmpty else {
        throw .noCommonAlgorithm(
          .init(purpose: purpose.rawValue, serverAlgorithms: [], clientAlgorithms: []))
      }
      clientAlgorithms[purpose] = usable
    }
    let socket = transport.descriptor
    try await pollUntilDone("start the session") { handle throws(SSHError) -> Step<Void> in
      let code = libssh2_session_handshake(handle, socket)
      if transport.greeting.version != nil, stage == .greet { stage = .exchangeKeys }
      switch code {
      case 0: return .done(())
      case LIBSSH2_ERROR_EAGAIN: return .wouldBlock
      default: return .failed(code)
      }
    }
  }

  /// Sets the algorithm preference order, and returns the algorithms that libssh2 supports.
  private func setPreferredAlgorithms(_ names: [String], for purpose: Algorithms.Purpose)
    -> [String]
  {
    guard let handle else { return [] }
    // Filter unsupported names here, because libssh2 1.10 removes them with a memcpy on overlapping memory.
    let supported = Algorithms.supported(by: handle, for: purpose)
    let usable = names.filter(supported.contains)
    // List the extensions explicitly for libssh2 1.11.0, which otherwise omits them and breaks RSA logins and strict
    // key exchange (libssh2/libssh2 issue 1326). Later versions add the extensions automatically.
    let extensions = ["ext-info-c", "kex-strict-c-v00@openssh.com"].filter {
      supported.contains($0) && libssh2_version(0x010b01) == nil
    }
    for method in purpose.methods {
      libssh2_session_method_pref(handle, method, (usable + extensions).joined(separator: ","))
    }
    return usable
  }

  private func checkHostKey(
    _ check: HostKeyCheck, _ keyStore: KeyStore
  ) async throws(SSHError) -> AcceptedHostKey? {
    var count = 0
    var type: Int32 = 0
    guard let handle, let bytes = libssh2_session_hostkey(handle, &count, &type) else {
      throw .libssh2(operation: "read the host key", code: 0, detail: "the server sent no host key")
    }
    let blob = UnsafeRawBufferPointer(start: bytes, count: count)
    let key = HostKey(blob: Array(blob))
    switch check.verdict(on: key) {
    case .trusted: return nil
    case .refused(let problem): throw .hostKey(problem)
    case .acceptNew:
      guard let file = check.file else {
        throw .hostKey(.unknown(key, name: check.name, file: nil))
      }
      try await keyStore.knownHostsCache.append(key, name: check.name, to: file)
      return AcceptedHostKey(fingerprint: key.fingerprint, file: file)
    }
  }
}

// MARK: - Login timeout

/// The state of the login timeout, which is paused during prompts.
struct LoginDeadline {
  let limit: Duration
  var remainingTime: Duration
  var resumedAt = ContinuousClock.now
  /// Whether the user was prompted during the login.
  ///
  /// A prompt can last longer than the server's `LoginGraceTime`.
  var wasUserPrompted = false
  var timer: Timers.ID?
  /// The number of active pauses.
  ///
  /// The timer runs only while this count is zero.
  var pauseCount = 1

  init(limit: Duration) {
    self.limit = limit
    remainingTime = limit
  }
}

extension SSHSession {
  /// Pauses the login timeout.
  func pauseDeadline(forPrompt: Bool = false) {
    deadline?.pauseCount += 1
    if forPrompt { deadline?.wasUserPrompted = true }
    guard let timer = deadline?.timer, let since = deadline?.resumedAt else { return }
    loop.cancel(timer)
    deadline?.timer = nil
    deadline?.remainingTime -= ContinuousClock.now - since
    deadline?.resumedAt = .now
  }

  /// Resumes the login timeout.
  func resumeDeadline() {
    deadline?.pauseCount -= 1
    guard let deadline, deadline.pauseCount == 0 else { return }
    self.deadline?.resumedAt = .now
    self.deadline?.timer = loop.schedule(after: max(.zero, deadline.remainingTime)) {
      self.assumeIsolated { $0.fail(.timedOut($0.stage, after: deadline.limit)) }
    }
  }
}

/// The known_hosts and private key caches that all sessions share.
struct KeyStore: Sendable {
  let knownHostsCache = KnownHostsFiles()
  let keyFiles: KeyFiles

  init(prompter: any Prompter = TerminalPrompter()) { keyFiles = KeyFiles(prompter: prompter) }

  /// Returns the host key check for a host.
  func hostKeyCheck(for settings: SSHSettings) async throws(SSHError) -> HostKeyCheck {
    let known = try await knownHostsCache.read(
      settings.userKnownHostsFiles + settings.globalKnownHostsFiles)
    let name = settings.knownHostsName
    return HostKeyCheck(
      name: name.full, knownEntries: known.lookUp(for: name.full, portless: name.portless),
      policy: settings.hostKeyPolicy, file: settings.userKnownHostsFiles.first,
      pinned: settings.pinnedKey)
  }
}
