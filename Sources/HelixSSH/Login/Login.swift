/// The state of a login: what was tried, what the server answered, and what is left to try.
struct Login {
  let settings: SSHSettings
  var attempts = LoginAttempts()
  /// Keys that have not been shown yet; nil before they were looked for.
  var keys: ArraySlice<SigningKeys.Candidate>?
  /// What the server is being shown.
  var showing: String?
  /// Something that was shown last, of which only the server's next words tell whether it was good.
  var pending: String?
  /// Why a key that the server might take could not be used.
  var problem: KeyFileProblem?

  private var tried: Set<LoginMethod> = []
  /// Keys that only the system's `ssh` can show, each in words.
  private var beyond: [String] = []

  init(_ settings: SSHSettings) { self.settings = settings }

  /// The next way that makes sense.
  var next: LoginMethod? {
    settings.methods.first { method in
      guard !tried.contains(method), method == .publicKey || settings.password != nil else {
        return false
      }
      return attempts.allowedMethods.isEmpty || attempts.allowedMethods.contains(method.rawValue)
    }
  }

  /// The next key that libssh2 can show.
  mutating func takeKey() -> SigningKey? {
    while let candidate = keys?.popFirst() {
      switch candidate {
      case .key(let key): return key
      case .openSSH(let reason): beyond.append(reason)
      }
    }
    return nil
  }

  /// Notes a key that the server refused; one that was tried in two ways counts once.
  mutating func refuse(_ name: String) {
    if !attempts.refused.contains(name) { attempts.refused.append(name) }
  }

  /// Notes that the server ended the login.
  ///
  /// While a key is tried in a second way, each has been refused once, and no other one would help.
  mutating func hungUp(_ said: String?) {
    if let showing, attempts.refused.contains(showing) { return }
    attempts.disconnectMessage = said ?? "the connection was closed"
  }

  /// Draws conclusions from what the server takes after a way was tried.
  ///
  /// A server that now takes other ways than before found good what it was shown.
  mutating func finished(_ method: LoginMethod, before: [String]) {
    let takesOther = attempts.allowedMethods != before && !before.isEmpty
    if let pending {
      if takesOther { attempts.accepted.append(pending) } else { refuse(pending) }
    }
    pending = nil
    tried.insert(method)
    if method == .publicKey, keys?.isEmpty == false { tried.remove(.publicKey) }
  }

  /// Why the login failed.
  var error: SSHError {
    var attempts = attempts
    if let showing, !attempts.refused.contains(showing) { attempts.refused.append(showing) }
    if let problem { return .keyFile(problem) }
    if let reason = beyond.first, attempts.disconnectMessage == nil { return .needsOpenSSH(reason) }
    return attempts.refused.isEmpty && attempts.accepted.isEmpty
      ? .noKeys(attempts) : .loginRefused(attempts)
  }
}
