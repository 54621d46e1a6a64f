internal import FoundationEssentials
package import HelixAge
package import HelixModel
internal import HelixSystem

/// The result of loading age identities from one source, such as a key file or an environment variable.
package struct IdentityFinding: Sendable {
  /// The display name, such as `SOPS_AGE_KEY_FILE (/home/ops/key.txt)`.
  package var source: String
  package var identities: [any AgeIdentity]
  /// The error that prevented loading the source, if any.
  package var problem: Diagnostic?
  /// Whether the source is an environment variable.
  ///
  /// Users easily forget that such a variable is set.
  package var isFromEnvironment: Bool
  /// Whether the source is the `secrets.identity` file.
  package var isConfigured = false
  /// Whether the source is the `secrets.identity` file and that file is missing.
  ///
  /// An operator with a personal key does not need the file.
  package var isConfiguredFileMissing: Bool = false

  /// The public keys of the identities.
  package var recipients: [String] { identities.flatMap(\.recipients) }
}

/// Loads this machine's age identities in the same search order as SOPS.
///
/// Identities from all sources are combined. An unreadable source does not prevent using the others.
package struct IdentitySources: Sendable {
  /// Runs a key command and returns its stdout.
  package typealias KeyCommandRunner =
    @Sendable (_ program: Program) throws(Diagnostic) -> [UInt8]

  /// A program that prints identities.
  package struct Program: Hashable, Sendable {
    /// The environment variable that specifies the command.
    package var variable: String
    package var words: [String]
    /// The recipient whose identity is requested.
    ///
    /// The command receives it in `SOPS_AGE_RECIPIENT`, as in SOPS 3.12 and later.
    package var recipient: String?
  }

  /// The environment variables that specify key commands.
  package static let keyCommandVariables = ["SOPS_AGE_KEY_CMD", "SOPS_AGE_SSH_PRIVATE_KEY_CMD"]

  private let environment: [String: String]
  private let home: String
  /// The `secrets.identity` path from cluster.yaml.
  private let configuredFile: String?
  private let keys: AgeKeys
  private let run: KeyCommandRunner

  package init(
    environment: [String: String], home: String, configuredFile: String? = nil, keys: AgeKeys,
    run: @escaping KeyCommandRunner
  ) {
    self.environment = environment
    self.home = home
    self.configuredFile = configuredFile
    self.keys = keys
    self.run = run
  }

  /// Loads every source that is configured or exists in a default location.
  package func findings() -> [IdentityFinding] {
    [
      configuredFile.map(loadConfiguredFile),
      loadFromVariable("SOPS_AGE_KEY"),
      loadFromFile(namedBy: "SOPS_AGE_KEY_FILE"),
      loadFromKeyCommand("SOPS_AGE_KEY_CMD"),
      existingPath(defaultKeyFile).map { loadFromFile($0, as: $0) },
      loadFromFile(namedBy: "SOPS_AGE_SSH_PRIVATE_KEY_FILE"),
      loadFromKeyCommand("SOPS_AGE_SSH_PRIVATE_KEY_CMD"),
      existingPath("\(home)/.ssh/id_ed25519").map { loadFromFile($0, as: $0) },
      existingPath("\(home)/.ssh/id_rsa").map { loadFromFile($0, as: $0) },
    ].compactMap { $0 }
  }

  /// The default SOPS age key file.
  package var defaultKeyFile: String { Self.defaultKeyFile(environment: environment, home: home) }

  /// The default SOPS age key file for this process's environment.
  package static var defaultKeyFile: String {
    defaultKeyFile(environment: ProcessInfo.processInfo.environment, home: HomeDirectory.path)
  }

  private static func defaultKeyFile(environment: [String: String], home: String) -> String {
    let folder =
      environment["XDG_CONFIG_HOME"].flatMap { $0.isEmpty ? nil : $0 } ?? "\(home)/.config"
    return "\(folder)/sops/age/keys.txt"
  }

  private func loadConfiguredFile(_ path: String) -> IdentityFinding {
    var finding = loadFromFile(path, as: "cluster.yaml (\(PrivateKeys.hidden(in: path)))")
    finding.isConfigured = true
    finding.isConfiguredFileMissing = existingPath(path) == nil
    return finding
  }

  private func variable(_ name: String) -> String? {
    environment[name].flatMap { $0.isEmpty ? nil : $0 }
  }

  private func existingPath(_ path: String) -> String? {
    // If the existence check throws, keep the path, so that reading the file reports the error.
    (try? AtomicFile.exists(path)) == false ? nil : path
  }

  /// Parses the whitespace-separated keys in an environment variable.
  private func loadFromVariable(_ name: String) -> IdentityFinding? {
    guard let text = variable(name) else { return nil }
    let keys = text.split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("#") }
    let lines = keys.flatMap { $0.split(whereSeparator: \.isWhitespace) }.joined(separator: "\n")
    return finding(as: name, isFromEnvironment: true) { () throws(Diagnostic) in
      try self.keys.identities(in: SecretValue(lines), path: name)
    }
  }

  /// A closure that runs the key commands for a given recipient; nil if no key command is set.
  package var identitiesOfRecipient: (@Sendable (_ recipient: String) -> [any AgeIdentity])? {
    guard Self.keyCommandVariables.contains(where: { variable($0) != nil }) else { return nil }
    return { recipient in
      Self.keyCommandVariables.compactMap { self.loadFromKeyCommand($0, for: recipient) }.flatMap(
        \.identities)
    }
  }

  private func loadFromKeyCommand(_ name: String, for recipient: String? = nil) -> IdentityFinding?
  {
    guard let line = variable(name) else { return nil }
    return finding(as: name, isFromEnvironment: true) { () throws(Diagnostic) in
      let output = try run(
        Program(variable: name, words: words(ofCommand: line), recipient: recipient))
      return try keys.identities(in: SecretValue(output), path: name)
    }
  }

  private func loadFromFile(namedBy name: String) -> IdentityFinding? {
    guard let path = variable(name) else { return nil }
    // A key in Base64 is longer than a file name, or has none of its punctuation.
    let isEncoded: Bool =
      path.utf8.count > 90 && !path.contains { ".-_".contains($0) }
      && (try? AtomicFile.exists(path)) != true
    guard isEncoded || PrivateKeys.hidden(in: path) != path else {
      return loadFromFile(path, as: "\(name) (\(path))", isFromEnvironment: true)
    }
    let problem = Diagnostic(
      "\(name) contains a key instead of a path",
      remedy: "set it to the path of the key file, or put an age key in SOPS_AGE_KEY")
    return IdentityFinding(source: name, identities: [], problem: problem, isFromEnvironment: true)
  }

  private func loadFromFile(
    _ path: String, as source: String, isFromEnvironment: Bool = false
  ) -> IdentityFinding {
    finding(as: source, isFromEnvironment: isFromEnvironment) { () throws(Diagnostic) in
      let file = try AtomicFile(reading: path)
      // Ignore a missing .pub file here. Only an encrypted PEM key needs it, and `keys.identities` reports that case.
      let publicFile: AtomicFile? = try? AtomicFile(reading: path + ".pub")
      let publicKey: String? = publicFile.map {
        String(decoding: $0.bytes, as: UTF8.self).trimming(while: \.isSpacing)
      }
      return try keys.identities(in: SecretValue(file.bytes), path: path, publicKey: publicKey)
    }
  }

  private func finding(
    as source: String, isFromEnvironment: Bool,
    _ read: () throws(Diagnostic) -> [any AgeIdentity]
  ) -> IdentityFinding {
    do throws(Diagnostic) {
      return IdentityFinding(
        source: source, identities: try read(), problem: nil, isFromEnvironment: isFromEnvironment)
    } catch {
      // Move the file name and line number into the summary. A diagnostic with a location prints the source line, which
      // may contain a private key.
      var problem = error
      if let place = problem.location {
        problem.summary = "\(place.file):\(place.line): \(problem.summary)"
        problem.place = nil
      }
      return IdentityFinding(
        source: source, identities: [], problem: problem, isFromEnvironment: isFromEnvironment)
    }
  }
}

/// Splits a command line into arguments, supporting quotes and backslashes but no other shell syntax.
func words(ofCommand line: String) -> [String] {
  var words: [String] = []
  var word: String?
  var quote: Unicode.Scalar?
  var isEscaped = false
  for scalar in line.unicodeScalars {
    if isEscaped {
      word = (word ?? "") + String(scalar)
      isEscaped = false
    } else if scalar == "\\", quote != "'" {
      isEscaped = true
    } else if let mark = quote {
      if scalar == mark { quote = nil } else { word = (word ?? "") + String(scalar) }
    } else if scalar == "'" || scalar == "\"" {
      quote = scalar
      word = word ?? ""
    } else if scalar.isWhitespace {
      if let whole = word { words.append(whole) }
      word = nil
    } else {
      word = (word ?? "") + String(scalar)
    }
  }
  return words + [word].compactMap { $0 }
}
