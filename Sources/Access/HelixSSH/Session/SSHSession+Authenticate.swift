private import CLibSSH2
import HelixModel

/// The result of one authentication attempt.
enum LoginOutcome: Hashable, Sendable {
  case loggedIn
  case refused
  /// The server accepted the credential but requires further authentication.
  case partialSuccess
}

extension SSHSession {
  /// Tries the authentication methods in the configured order until the login succeeds.
  func authenticate(_ settings: SSHSettings, _ files: KeyFiles) async throws(SSHError) {
    let agent = settings.agentSocket.map { AgentConnection(path: $0, loop: loop) }
    self.agent = agent
    defer {
      agent?.abort()
      self.agent = nil
    }
    var login = LoginState(settings)
    // If a password is set, first request the allowed methods, so that no keys are offered to a password-only server.
    if settings.password != nil, try await refreshAllowedMethods(&login) { return }
    while let method = login.nextMethod {
      do throws(SSHError) {
        let before = login.attempts.allowedMethods
        switch method {
        case .publicKey: if try await offerKeys(&login, files) { return }
        case .keyboardInteractive: if try await tryKeyboardInteractive(&login) { return }
        case .password: if try await tryPassword(&login) { return }
        }
        if try await refreshAllowedMethods(&login) { return }
        login.recordOutcome(method, before: before)
      } catch .disconnected(.logIn, let serverMessage) {
        login.recordDisconnect(serverMessage)
        throw deadline?.wasUserPrompted == true
          ? .loginGraceTimeExpired(serverMessage: serverMessage) : login.error
      }
    }
    throw login.error
  }

  /// Updates the allowed methods; returns true if the server granted access without authentication.
  private func refreshAllowedMethods(_ login: inout LoginState) async throws(SSHError) -> Bool {
    login.attempts.allowedMethods = try await requestAllowedMethods(for: login.settings.user)
    return stage == .run
  }

  /// Returns the authentication methods that the server allows, which may be an empty list.
  private func requestAllowedMethods(for user: String) async throws(SSHError) -> [String] {
    try await pollUntilDone("list the authentication methods") {
      handle throws(SSHError) -> Step<[String]> in
      if let text = libssh2_userauth_list(handle, user, UInt32(user.utf8.count)) {
        return .done(String(cString: text).split(separator: ",").map { printable($0.utf8) })
      }
      if libssh2_userauth_authenticated(handle) != 0 {
        stage = .run
        return .done([])
      }
      let code = libssh2_session_last_errno(handle)
      return code == LIBSSH2_ERROR_EAGAIN ? .wouldBlock : .failed(code)
    }
  }

  private static func loginStep(_ code: Int32) -> Step<LoginOutcome> {
    switch code {
    case 0: .done(.loggedIn)
    case LIBSSH2_ERROR_EAGAIN: .wouldBlock
    case LIBSSH2_ERROR_AUTHENTICATION_FAILED: .done(.refused)
    // libssh2 returns the same code for a rejected signature and for partial success.
    case LIBSSH2_ERROR_PUBLICKEY_UNVERIFIED: .done(.partialSuccess)
    default: .failed(code)
    }
  }
}

// MARK: - Keys

extension SSHSession {
  /// Offers keys in order until the server accepts one; returns whether the login is complete.
  private func offerKeys(_ login: inout LoginState, _ files: KeyFiles) async throws(SSHError)
    -> Bool
  {
    if login.remainingKeys == nil {
      let found = try await SigningKeys(login.settings, files: files, agent: agent)
      login.attempts.skipped += found.skipReasons
      login.remainingKeys = found.candidates[...]
      if case .openSSH(let reason) = found.candidates.first { throw .needsOpenSSH(reason) }
    }
    while let key = login.takeKey() {
      login.currentCredential = key.name
      do throws(SSHError) {
        switch try await offer(key, login.settings, files) {
        case .loggedIn: return true
        case .refused: login.recordRejection(key.name)
        case .partialSuccess:
          login.attempts.accepted.append(key.name)
          login.currentCredential = nil
          return false
        }
      } catch .agent(_, let reason) {
        login.attempts.skipped.append("\(key.name): \(reason)")
      } catch .keyFile(let problem) {
        login.attempts.skipped.append(problem.summary)
        login.problem = login.problem ?? problem
      }
      login.currentCredential = nil
    }
    return false
  }

  private func offer(
    _ key: SigningKey, _ settings: SSHSettings, _ files: KeyFiles
  ) async throws(SSHError) -> LoginOutcome {
    let shown: HostKey
    if let known = key.offeredKey {
      shown = known
    } else {
      shown = try await unlock(key, files).publicKey
    }
    let (signature, user) = (PendingSignature(blob: key.blob(of: shown)), settings.user)
    defer {
      signingTask?.cancel()
      signingTask = nil
    }
    return try await pollUntilDone("log in with \(key.name)") {
      handle throws(SSHError) -> Step<LoginOutcome> in
      var context: UnsafeMutableRawPointer? = Unmanaged.passUnretained(signature).toOpaque()
      let code = libssh2_userauth_publickey(
        handle, user, signature.blob, signature.blob.count, PendingSignature.callback, &context)
      if case .failed(let error) = signature.state { throw error }
      if let data = signature.takeRequest() { sign(data, signature, key, files) }
      // If no signature has been requested yet, PUBLICKEY_UNVERIFIED means that the server did not reply.
      if case .idle = signature.state, code == LIBSSH2_ERROR_PUBLICKEY_UNVERIFIED {
        return .failed(LIBSSH2_ERROR_SOCKET_DISCONNECT)
      }
      return Self.loginStep(code)
    }
  }

  /// Computes a signature asynchronously, then resumes the suspended operations.
  private func sign(
    _ data: [UInt8], _ signature: PendingSignature, _ key: SigningKey, _ files: KeyFiles
  ) {
    signingTask = Task {
      do throws(SSHError) {
        guard let algorithm = PendingSignature.algorithm(in: data) else {
          throw .libssh2(operation: "sign", code: 0, detail: "unknown signature type")
        }
        switch key.signer {
        case .agent(let agent, let held):
          signature.state = .signed(try await agent.sign(data, with: held, as: algorithm))
        case .file:
          let secret = try await unlock(key, files)
          let made =
            secret.isSlowToSign
            ? await blocking { secret.sign(data, as: algorithm) }
            : secret.sign(data, as: algorithm)
          guard let made else {
            throw .libssh2(operation: "sign", code: 0, detail: "libcrypto refused the key")
          }
          signature.state = .signed(made)
        }
      } catch {
        signature.state = .failed(error)
      }
      wakeAll()
    }
  }

  /// Returns a file's private key, pausing the login timeout during a passphrase prompt.
  private func unlock(_ key: SigningKey, _ files: KeyFiles) async throws(SSHError) -> PrivateKey {
    guard case .file(let file) = key.signer else { throw .closed }
    let needsPrompt = await files.needsPassphrase(for: file)
    if needsPrompt { pauseDeadline(forPrompt: true) }
    defer { if needsPrompt { resumeDeadline() } }
    return try await files.unlock(file).mapError(SSHError.keyFile).get()
  }
}

// MARK: - Passwords

extension SSHSession {
  private func tryKeyboardInteractive(_ login: inout LoginState) async throws(SSHError) -> Bool {
    guard let password = login.settings.password else { return false }
    let (keyboardInteractive, user) = (KeyboardInteractive(password: password), login.settings.user)
    login.currentCredential = LoginMethod.keyboardInteractive.rawValue
    let outcome = try await pollUntilDone("answer the server's authentication prompts") {
      handle throws(SSHError) -> Step<LoginOutcome> in
      let code = keyboardInteractive.run(handle, user: user)
      return Self.loginStep(code)
    }
    login.currentCredential = nil
    if outcome == .loggedIn { return true }
    if keyboardInteractive.isPasswordExpired { throw .passwordExpired }
    login.pendingCredential =
      keyboardInteractive.refusalReason.map { "keyboard-interactive (\($0))" } ?? "the password"
    return false
  }

  private func tryPassword(_ login: inout LoginState) async throws(SSHError) -> Bool {
    guard let password = login.settings.password?.reveal() else { return false }
    let user = login.settings.user
    login.currentCredential = "the password"
    let outcome = try await pollUntilDone("log in with a password") {
      handle throws(SSHError) -> Step<LoginOutcome> in
      let code = password.withUnsafeBufferPointer { bytes in
        bytes.withMemoryRebound(to: CChar.self) { bytes in
          libssh2_userauth_password_ex(
            handle, user, UInt32(user.utf8.count), bytes.baseAddress, UInt32(bytes.count), nil)
        }
      }
      if code == LIBSSH2_ERROR_PASSWORD_EXPIRED { throw .passwordExpired }
      return Self.loginStep(code)
    }
    login.currentCredential = nil
    login.pendingCredential = "the password"
    return outcome == .loggedIn
  }
}
