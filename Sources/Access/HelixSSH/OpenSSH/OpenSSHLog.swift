/// Parses the stderr log of an `ssh` login.
///
/// ssh reports the cause of a failure only in its log. The messages are not localized and have been stable for many
/// versions. Unrecognized messages are reported verbatim.
struct OpenSSHLog: Sendable {
  private static let debugPrefix = "debug1: "
  private static let bannerPrefix = "Remote protocol version"

  /// The lines that are not debug output.
  private(set) var messages: [String] = []
  /// The `debug1` lines, without their prefix.
  private var debugLines: [String] = []

  /// The number of SSH banners received.
  ///
  /// The banners of jump hosts arrive before the target's banner.
  private var bannerCount = 0

  init(_ lines: [String]) {
    for line in lines {
      if line.hasPrefix(Self.debugPrefix) {
        let detail = String(line.dropFirst(Self.debugPrefix.count))
        if detail.hasPrefix(Self.bannerPrefix) { beginNextHop() }
        debugLines.append(detail)
      } else if !Self.isIgnorableLine(line) {
        messages.append(line)
      }
    }
  }

  /// Counts a new banner and discards the debug lines of the previous hop.
  private mutating func beginNextHop() {
    if bannerCount > 0 { debugLines = [] }
    bannerCount += 1
  }

  /// Returns whether a line can be ignored: a blank line, a warning's border, or the version line from `-v`.
  private static func isIgnorableLine(_ line: String) -> Bool {
    line.hasPrefix("OpenSSH_") || line.allSatisfy { $0 == "@" || $0 == " " || $0 == "\u{FFFD}" }
  }

  /// The stage that the login has reached.
  var stage: SSHError.Stage {
    func hasDebugLine(_ words: String) -> Bool { debugLines.contains { $0.hasPrefix(words) } }
    if messages.contains(where: Self.isAuthenticatedLine) { return .run }
    if hasDebugLine("SSH2_MSG_SERVICE_ACCEPT") || hasDebugLine("Authentications that can continue")
    {
      return .logIn
    }
    if hasDebugLine(Self.bannerPrefix) { return .exchangeKeys }
    if hasDebugLine("Connection established") { return .greet }
    return .dial
  }

  /// The remote address, or nil if ssh has not authenticated yet or uses a proxy.
  var address: String? {
    for line in messages where Self.isAuthenticatedLine(line) {
      guard let from = line.firstRange(of: "([")?.upperBound,
        let to = line[from...].firstIndex(of: "]")
      else { return nil }
      return String(line[from..<to])
    }
    return nil
  }

  /// Whether ssh added a new key to known_hosts.
  var hasAddedHostKey: Bool { firstMessage("Permanently added ") != nil }

  /// The type and fingerprint of the key that the host presented.
  var hostKey: OpenSSHProblem.PresentedKey? {
    let mark = "Server host key: "
    guard let line = debugLines.last(where: { $0.hasPrefix(mark) }) else { return nil }
    let words = line.dropFirst(mark.count).split(separator: " ")
    guard words.count > 1 else { return nil }
    let algorithm = words[0].replacing("-cert-v01@openssh.com", with: "")
    return .init(typeName: HostKey.typeName(for: String(algorithm)), fingerprint: String(words[1]))
  }

  /// The name of the hardware key that is waiting for a touch, if any.
  var hardwareKeyAwaitingTouch: String? {
    let mark = "Server accepts key: "
    guard let line = debugLines.last, line.hasPrefix(mark), line.contains("-SK ") else {
      return nil
    }
    return String(line.dropFirst(mark.count).prefix { $0 != " " })
  }

  /// The keys that ssh offered to the server.
  private var offeredKeys: [String] {
    let mark = "Offering public key: "
    return debugLines.filter { $0.hasPrefix(mark) }.map { line in
      let words = line.dropFirst(mark.count).split(separator: " ")
      return words.prefix(3).joined(separator: " ")
    }
  }
}

// MARK: - Errors

extension OpenSSHLog {
  /// Returns the cause of a failed login, including failures at a jump host or proxy.
  func error(_ settings: SSHSettings) -> SSHError {
    guard bannerCount <= settings.jumps.count else { return directError(settings) }
    if let command = settings.proxyCommand {
      return .proxyFailed(command: command, status: nil, lines: messages)
    }
    guard !settings.jumps.isEmpty else { return directError(settings) }
    let jumpHost = settings.jumps[max(0, bannerCount - 1)]
    guard let line = firstMessage("open failed: ") ?? firstMessage("stdio forwarding failed") else {
      return .jumpHost(jumpHost, directError(jumpHost))
    }
    let next = bannerCount < settings.jumps.count ? settings.jumps[bannerCount] : settings
    let name = KnownHosts.name(host: next.address, port: next.port)
    return .jumpHost(jumpHost, .tunnelRefused(to: name, detail: Self.textAfterLastColon(of: line)))
  }

  private func directError(_ settings: SSHSettings) -> SSHError {
    hostKeyError ?? negotiationError ?? loginError ?? connectionError(settings)
      ?? .openSSH(.other(messages.filter { !Self.isAuthenticatedLine($0) }))
  }

  private static func isAuthenticatedLine(_ line: String) -> Bool {
    line.hasPrefix("Authenticated to ")
  }

  /// Returns the error for the loss of an established connection.
  func disconnectError(_ settings: SSHSettings) -> SSHError {
    if firstMessage("Timeout, server ") != nil {
      return .keepaliveTimeout(settings.serverAliveInterval * (settings.serverAliveCountMax + 1))
    }
    return .disconnected(.run, serverMessage: disconnectMessage)
  }

  private func firstMessage(_ words: String) -> String? { messages.first { $0.contains(words) } }

  private var hostKeyError: SSHError? {
    if firstMessage("is marked as revoked") != nil || firstMessage("revoked by file") != nil {
      return .openSSH(.revokedKey(hostKey, place: nil))
    }
    if firstMessage("REMOTE HOST IDENTIFICATION HAS CHANGED") != nil {
      return .openSSH(.changedKey(hostKey, known: []))
    }
    if let line = firstMessage("Certificate invalid: ") {
      return .openSSH(.certificate(reason: Self.textAfterLastColon(of: line)))
    }
    if firstMessage("host key is known for ") != nil { return .openSSH(.unknownKey(hostKey)) }
    return firstMessage("Host key verification failed") == nil ? nil : .openSSH(.other(messages))
  }

  /// The error parsed from `Unable to negotiate with … port …: no matching cipher found. Their offer: …`.
  private var negotiationError: SSHError? {
    guard let line = firstMessage("Unable to negotiate with "),
      let start = line.firstRange(of: "no matching ")?.upperBound,
      let end = line[start...].firstRange(of: " found. Their offer: ")
    else { return nil }
    let purposes = [
      "key exchange method": Algorithms.Purpose.keyExchange, "host key type": .hostKey,
      "cipher": .cipher, "MAC": .mac,
    ]
    let purpose = String(line[start..<end.lowerBound])
    let serverAlgorithms = line[end.upperBound...].split(separator: ",").map(String.init)
    return .noCommonAlgorithm(
      AlgorithmMismatch(
        purpose: purposes[purpose]?.rawValue ?? purpose, serverAlgorithms: serverAlgorithms,
        clientAlgorithms: nil))
  }

  /// The error parsed from `user@host: Permission denied (publickey,password).`.
  private var loginError: SSHError? {
    var attempts = LoginAttempts(refused: offeredKeys, skipped: skippedKeys)
    if let line = firstMessage("Too many authentication failures") {
      attempts.disconnectMessage = line
      return .loginRefused(attempts)
    }
    guard let line = firstMessage("Permission denied ("),
      let start = line.lastIndex(of: "("), let end = line.lastIndex(of: ")"), start < end
    else { return nil }
    attempts.allowedMethods =
      line[line.index(after: start)..<end].split(separator: ",").map(String.init)
    return attempts.refused.isEmpty ? .noKeys(attempts) : .loginRefused(attempts)
  }

  /// The log messages about keys that ssh could not use.
  private var skippedKeys: [String] {
    let warnings = messages.filter { line in
      ["Load key ", "no such identity", "are too open", "sign_and_send_pubkey", "agent refused"]
        .contains(where: line.contains)
    }
    return warnings.isEmpty && offeredKeys.isEmpty ? ["ssh found no key"] : warnings
  }

  private func connectionError(_ settings: SSHSettings) -> SSHError? {
    if let line = firstMessage("Could not resolve hostname") {
      return .unresolvedHostname(reason: Self.textAfterLastColon(of: line).lowercased())
    }
    if firstMessage("timed out during banner exchange") != nil {
      return .timedOut(.greet, after: settings.connectTimeout)
    }
    let attempts = debugLines.filter { $0.hasPrefix("connect to address ") }.uniqued().map { line in
      SSHError.Attempt(
        address: String(line.split(separator: " ")[3]),
        reason: Self.textAfterLastColon(of: line).lowercased())
    }
    if !attempts.isEmpty { return .unreachable(attempts) }
    if let line = firstMessage("connect to host ") {
      return .unreachable([
        .init(address: settings.address, reason: Self.textAfterLastColon(of: line).lowercased())
      ])
    }
    if let banner = nonSSHGreeting { return .notSSH(serverMessage: banner) }
    let ends = ["Connection closed by", "Connection reset by", "kex_exchange_identification"]
    guard disconnectMessage != nil || ends.contains(where: { firstMessage($0) != nil }) else {
      return nil
    }
    return .disconnected(stage, serverMessage: disconnectMessage)
  }

  /// The text that the server sent instead of an SSH banner.
  private var nonSSHGreeting: String? {
    let line = debugLines.first { $0.contains("banner line 0: ") }
    if let line, bannerCount == 0 { return Self.textAfterLastColon(of: line) }
    guard firstMessage("could not read protocol version") != nil else { return nil }
    return messages.first.map(Self.textAfterLastColon)
  }

  /// The reason parsed from `Received disconnect from 192.0.2.1 port 22:2: the reason`.
  private var disconnectMessage: String? {
    firstMessage("Received disconnect from ").map(Self.textAfterLastColon)
  }

  private static func textAfterLastColon(of line: String) -> String {
    line.ranges(of: ": ").last.map { String(line[$0.upperBound...]) } ?? line
  }
}
