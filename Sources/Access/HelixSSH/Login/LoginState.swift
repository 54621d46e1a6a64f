/// The state of a login: the attempts so far, their results, and the remaining credentials.
struct LoginState {
  let settings: SSHSettings
  var attempts = LoginAttempts()
  /// The keys that have not been offered yet; nil until the keys are loaded.
  var remainingKeys: ArraySlice<SigningKeys.Candidate>?
  /// The name of the credential that is being offered.
  var currentCredential: String?
  /// The last credential offered to the server.
  ///
  /// The server's next list of allowed methods shows whether it accepted the credential.
  var pendingCredential: String?
  /// The first error from reading or decrypting a key that the server might have accepted.
  var problem: KeyFileProblem?

  private var triedMethods: Set<LoginMethod> = []
  /// A message for each key that only the system's `ssh` supports.
  private var openSSHOnlyReasons: [String] = []

  init(_ settings: SSHSettings) { self.settings = settings }

  /// The next authentication method to try.
  ///
  /// Methods are skipped if they were already tried, lack credentials, or are not allowed by the server.
  var nextMethod: LoginMethod? {
    settings.methods.first { method in
      guard !triedMethods.contains(method), method == .publicKey || settings.password != nil else {
        return false
      }
      return attempts.allowedMethods.isEmpty || attempts.allowedMethods.contains(method.rawValue)
    }
  }

  /// Removes and returns the next key that libssh2 supports.
  mutating func takeKey() -> SigningKey? {
    while let candidate = remainingKeys?.popFirst() {
      switch candidate {
      case .key(let key): return key
      case .openSSH(let reason): openSSHOnlyReasons.append(reason)
      }
    }
    return nil
  }

  /// Records a rejected key.
  ///
  /// A key is listed only once, even if it was tried with two hash algorithms.
  mutating func recordRejection(_ name: String) {
    if !attempts.refused.contains(name) { attempts.refused.append(name) }
  }

  /// Records that the server disconnected during authentication.
  ///
  /// A disconnect is ignored while a key is being retried with another hash algorithm, because such retries start only
  /// after the server has rejected all keys.
  mutating func recordDisconnect(_ serverMessage: String?) {
    if let currentCredential, attempts.refused.contains(currentCredential) { return }
    attempts.disconnectMessage = serverMessage ?? "the connection was closed"
  }

  /// Records the outcome of an authentication method.
  ///
  /// A change in the server's allowed methods means that it accepted the credential (partial success).
  mutating func recordOutcome(_ method: LoginMethod, before: [String]) {
    let methodsChanged = attempts.allowedMethods != before && !before.isEmpty
    if let pendingCredential {
      if methodsChanged {
        attempts.accepted.append(pendingCredential)
      } else {
        recordRejection(pendingCredential)
      }
    }
    pendingCredential = nil
    triedMethods.insert(method)
    if method == .publicKey, remainingKeys?.isEmpty == false { triedMethods.remove(.publicKey) }
  }

  /// The error to report for the failed login.
  var error: SSHError {
    var attempts = attempts
    if let currentCredential, !attempts.refused.contains(currentCredential) {
      attempts.refused.append(currentCredential)
    }
    if let problem { return .keyFile(problem) }
    if let reason = openSSHOnlyReasons.first, attempts.disconnectMessage == nil {
      return .needsOpenSSH(reason)
    }
    return attempts.refused.isEmpty && attempts.accepted.isEmpty
      ? .noKeys(attempts) : .loginRefused(attempts)
  }
}
