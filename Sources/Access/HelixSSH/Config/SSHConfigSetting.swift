import Glibc
import HelixModel

/// Parses a keyword's arguments into a change to a host's options.
struct SSHConfigSetting {
  /// A closure that applies a config line to a host's options.
  typealias Effect = @Sendable (inout SSHOptions) -> Void

  /// The source of a line.
  ///
  /// Some options are ignored in a config file, but not on the command line.
  enum Origin { case argument, file }

  let keyword: ConfigKeyword
  let line: ConfigLine
  let origin: Origin

  /// Returns the effect of the line, or nil if the line is ignored.
  ///
  /// - Throws: a `Diagnostic` for a value that OpenSSH or helix-infra rejects.
  func effect() throws(Diagnostic) -> Effect? {
    switch keyword.kind {
    case .host, .match, .include, .ignored: return nil
    case .text(let path): return set(path, try singleArgument().value)
    case .locatedText(let path): return set(path, try singleArgument())
    case .flag(let path):
      return set(
        path, try parsedArgument(SSHConfigValue.flag, "is not a valid value", "expected yes or no"))
    case .time(let path):
      if try singleArgument().value == "none" { return nil }
      return set(
        path,
        try parsedArgument(
          SSHConfigValue.time, "is not a valid duration", "expected a value such as 90 or 1m30s"))
    case .count(let path, let minimum): return set(path, try integerArgument(minimum))
    case .files(let path): return set(path, try fileArguments())
    case .algorithms(let purpose): return set(\.algorithms[purpose], try algorithmListArgument())
    case .alias: return set(\.hostKeyAlias, try singleArgument().value.lowercased())
    case .port:
      return set(
        \.port,
        try parsedArgument(
          SSHConfigValue.port, "is not a valid port", "it must be a number from 1 to 65535")
      )
    case .family:
      return set(
        \.family,
        try parsedArgument(
          { AddressFamily(rawValue: $0.lowercased()) }, "is not an address family",
          "ssh accepts any, inet and inet6"))
    case .pubkeyAuthentication:
      return set(
        \.pubkeyAuthentication,
        try parsedArgument(
          SSHConfigValue.pubkeyAuthentication, "is not a valid value", "expected yes or no")
      )
    case .strictHostKeyChecking: return set(\.strictHostKeyChecking, try hostKeyChecking())
    case .batchMode:
      return set(
        \.batchMode,
        try parsedArgument(SSHConfigValue.flag, "is not a valid value", "expected yes or no"))
    case .identity:
      let identity = SSHOptions.Identity(
        path: try singleArgument(), isRequired: origin == .argument)
      return { $0.add(identity) }
    case .certificate:
      let path = try singleArgument()
      return { $0.add(certificate: path) }
    case .proxyCommand: return proxyCommand()
    case .proxyJump: return set(\.proxy, try proxyJump())
    case .pubkeyAcceptedAlgorithms: return try pubkeyAcceptedAlgorithms()
    case .requiredRSASize:
      let bits = try integerArgument(0)
      return openSSHOnly(String(bits), if: bits > 2048)
    case .openSSHOnly(let exceptions): return openSSHOnly(unless: exceptions)
    case .openSSHOnlyIfArgument:
      return origin == .argument ? openSSHOnly(unless: ["no", "none"]) : nil
    case .session:
      if origin == .argument { try rejectSessionOption() }
      return nil
    }
  }

  // MARK: - Arguments

  private func set<Value: Sendable>(
    _ path: any ConfigKeyword.Path<Value>, _ value: Value
  ) -> Effect {
    { $0.setIfUnset(path, value) }
  }

  /// Returns the line's single argument, or throws if the line has no argument or several.
  private func singleArgument() throws(Diagnostic) -> Located<String> {
    guard let word = line.words.first, !word.value.isEmpty else {
      throw Diagnostic(
        "\(keyword.name) has an empty value", reason: "an option needs a name and a value",
        remedy: "add a value, or remove the line", at: line.keyword.location)
    }
    if line.words.count > 1 {
      throw Diagnostic(
        "\(keyword.name) takes one value, but has the extra value \"\(line.words[1].value)\"",
        reason: "OpenSSH also rejects this value", remedy: "quote values that contain spaces",
        at: line.words[1].location)
    }
    return word
  }

  private func parsedArgument<Value>(
    _ read: (String) -> Value?, _ problem: String, _ reason: String
  ) throws(Diagnostic) -> Value {
    let word = try singleArgument()
    if let value = read(word.value) { return value }
    throw Diagnostic("\"\(word.value)\" \(problem)", reason: reason, at: word.location)
  }

  private func integerArgument(_ minimum: Int) throws(Diagnostic) -> Int {
    try parsedArgument(
      { SSHConfigValue.number($0).flatMap { $0 >= minimum && $0 < 1 << 31 ? $0 : nil } },
      "is not a valid count", "it must be an integer of at least \(minimum)")
  }

  private func algorithmListArgument() throws(Diagnostic) -> AlgorithmList {
    try parsedArgument(AlgorithmList.init, "lists no algorithms", "ssh needs at least one")
  }

  private func fileArguments() throws(Diagnostic) -> [Located<String>] {
    guard let first = line.words.first, line.words.allSatisfy({ !$0.value.isEmpty }) else {
      throw Diagnostic(
        "\(keyword.name) has an empty file name", reason: "OpenSSH also rejects this value",
        remedy: "specify a path, or \"none\"", at: line.keyword.location)
    }
    guard line.words.contains(where: { $0.value.lowercased() == "none" }) else { return line.words }
    guard line.words.count == 1 else {
      throw Diagnostic(
        "\(keyword.name) lists both files and \"none\"", reason: "OpenSSH also rejects this value",
        remedy: "remove either the files or \"none\"", at: first.location)
    }
    return []
  }

  private func hostKeyChecking() throws(Diagnostic) -> SSHOptions.StrictHostKeyChecking {
    let word = try singleArgument()
    guard let checking = SSHConfigValue.strictHostKeyChecking(word.value) else {
      throw Diagnostic(
        "\"\(word.value)\" is not a valid value for StrictHostKeyChecking",
        reason: "the supported values are yes and accept-new",
        remedy: "set StrictHostKeyChecking to yes or accept-new", at: word.location)
    }
    guard checking == .no, origin == .argument else { return checking }
    throw Diagnostic(
      "host key checking cannot be disabled",
      reason: "StrictHostKeyChecking=\(word.value) would let a man in the middle"
        + " impersonate the host",
      remedy: "add the host's key to known_hosts, or set StrictHostKeyChecking=accept-new",
      at: word.location)
  }

  // MARK: - Proxies

  /// Returns the raw text after the keyword, leaving quotes for the shell to interpret.
  private func commandArgument() -> Located<String> {
    Located(String(line.rest.value.drop { " \t\r\n=".contains($0) }), at: line.rest.location)
  }

  private func proxyCommand() -> Effect {
    let command = commandArgument()
    let proxy: SSHOptions.Proxy =
      command.value.lowercased() == "none" ? .none : .command(command)
    return { options in
      if options.proxy == nil || options.proxy == .noJump { options.proxy = proxy }
    }
  }

  private func proxyJump() throws(Diagnostic) -> SSHOptions.Proxy {
    let text = commandArgument().value.prefix { $0 != "#" }
    let hosts = String(text.dropLast { $0.isWhitespace })
    if hosts.lowercased() == "none" { return .noJump }
    if let route = ProxyJump(hosts) { return .jump(Located(route, at: line.rest.location)) }
    throw Diagnostic(
      "\"\(hosts)\" is not a valid jump host",
      reason: "ssh expects [user@]host[:port], separated by commas",
      remedy: "use the form ProxyJump ops@bastion:2222", at: line.rest.location)
  }

  // MARK: - Options that require OpenSSH

  private func openSSHOnly(unless exceptions: Set<String>) -> Effect {
    let value = commandArgument().value
    return openSSHOnly(value, if: !exceptions.contains(value.lowercased()))
  }

  private func openSSHOnly(_ value: String, if isNeeded: Bool) -> Effect {
    let option = SSHOptions.OpenSSHOnlyOption(
      keyword: keyword.name, reason: isNeeded ? "\(keyword.name) \(value)" : nil)
    return { $0.setIfUnset(option) }
  }

  /// Parses `PubkeyAcceptedAlgorithms`.
  ///
  /// OpenSSH is required only if the list disables an algorithm that helix-infra uses. The lists shipped by Linux
  /// distributions usually keep these algorithms enabled.
  private func pubkeyAcceptedAlgorithms() throws(Diagnostic) -> Effect {
    let list = try algorithmListArgument()
    let ours = [
      "ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521",
      "rsa-sha2-512", "rsa-sha2-256",
    ]
    return openSSHOnly(list.text, if: list.applied(to: ours, known: ours).count < ours.count)
  }

  private func rejectSessionOption() throws(Diagnostic) {
    guard !["none", "no", "false"].contains(commandArgument().value.lowercased()) else { return }
    throw Diagnostic(
      "the ssh option \(keyword.name) is not supported",
      reason: "the option conflicts with the commands that helix-infra runs over SSH",
      remedy: "remove the option, or move it to ~/.ssh/config, where helix-infra ignores it",
      at: line.rest.location)
  }
}

/// Parsers for ssh_config values, which return nil for values that OpenSSH rejects.
enum SSHConfigValue {
  /// Parses a port number from 1 to 65535, or a service name.
  static func port(_ text: String) -> Int? {
    if let port = number(text) { return (1...65535).contains(port) ? port : nil }
    var entry = servent()
    var found: UnsafeMutablePointer<servent>?
    var buffer = [CChar](repeating: 0, count: 4096)
    guard getservbyname_r(text, "tcp", &entry, &buffer, buffer.count, &found) == 0, found != nil
    else { return nil }
    return Int(in_port_t(truncatingIfNeeded: entry.s_port).byteSwapped)
  }

  /// Parses an unsigned decimal integer.
  static func number(_ text: String) -> Int? {
    guard !text.isEmpty, text.utf8.allSatisfy({ (48...57).contains($0) }) else { return nil }
    return Int(text)
  }

  /// Parses a duration such as `90`, `90s` or `1m30s`.
  static func time(_ text: String) -> Duration? {
    let syntax = DurationSyntax(
      units: ["s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604_800], numbersBelow: 1 << 31)
    // A final number without a unit is in seconds.
    let seconds = syntax.seconds(text.lowercased()) ?? syntax.seconds(text.lowercased() + "s")
    return seconds.flatMap { $0 < 1 << 31 ? .seconds($0) : nil }
  }

  static func flag(_ text: String) -> Bool? {
    switch text.lowercased() {
    case "yes", "true": true
    case "no", "false": false
    default: nil
    }
  }

  /// Parses a `PubkeyAuthentication` value.
  ///
  /// `unbound` and `host-bound` are treated as `yes`, because session binding is left to libssh2.
  static func pubkeyAuthentication(_ text: String) -> Bool? {
    ["unbound", "host-bound"].contains(text.lowercased()) ? true : flag(text)
  }

  static func strictHostKeyChecking(_ text: String) -> SSHOptions.StrictHostKeyChecking? {
    let word = text.lowercased()
    if word == "off" { return .no }
    return SSHOptions.StrictHostKeyChecking(rawValue: word) ?? flag(word).map { $0 ? .yes : .no }
  }
}
