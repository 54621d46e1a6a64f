internal import Foundation
package import HelixAge
package import HelixModel
internal import HelixSystem

/// A source of identities, and what was found there.
package struct IdentityFinding: Sendable {
  /// As people know it: `SOPS_AGE_KEY_FILE (/home/ops/key.txt)`.
  package var source: String
  package var identities: [any AgeIdentity]
  /// Why nothing could be taken from it, though it is there.
  package var problem: Diagnostic?
  /// Whether it comes from the environment, where it is easily forgotten.
  package var isFromEnvironment: Bool
  /// Whether it is the file that `secrets.identity` names.
  package var isConfigured = false
  /// Whether it is that file, and the file does not exist; an operator with a personal key does not need it.
  package var isAbsent: Bool = false

  /// The public keys of what was found.
  package var recipients: [String] { identities.flatMap(\.recipients) }
}

/// Where this machine keeps its age identities, in the order in which sops looks; what is found in
/// all places counts, and a place that cannot be read counts against nothing that another opens.
package struct IdentitySources: Sendable {
  /// Runs the program that a variable names, and gives what it printed.
  package typealias Runner =
    @Sendable (_ program: Program) throws(Diagnostic) -> [UInt8]

  /// A program that prints identities.
  package struct Program: Hashable, Sendable {
    /// The variable that names it.
    package var variable: String
    package var words: [String]
    /// Whose identity is wanted; the program finds it in `SOPS_AGE_RECIPIENT`, as from sops 3.12.
    package var recipient: String?
  }

  /// The variables that name such programs.
  package static let programs = ["SOPS_AGE_KEY_CMD", "SOPS_AGE_SSH_PRIVATE_KEY_CMD"]

  private let environment: [String: String]
  private let home: String
  /// The file that cluster.yaml names.
  private let configuredFile: String?
  private let keys: AgeKeys
  private let run: Runner

  package init(
    environment: [String: String], home: String, configuredFile: String? = nil, keys: AgeKeys,
    run: @escaping Runner
  ) {
    self.environment = environment
    self.home = home
    self.configuredFile = configuredFile
    self.keys = keys
    self.run = run
  }

  /// Every place that is set or there, with what it holds.
  package func findings() -> [IdentityFinding] {
    [
      configuredFile.map(configured),
      text("SOPS_AGE_KEY"),
      variable("SOPS_AGE_KEY_FILE").map {
        file($0, as: "SOPS_AGE_KEY_FILE (\($0))", isFromEnvironment: true)
      },
      program("SOPS_AGE_KEY_CMD"),
      present(usualFile).map { file($0, as: $0) },
      variable("SOPS_AGE_SSH_PRIVATE_KEY_FILE").map {
        file($0, as: "SOPS_AGE_SSH_PRIVATE_KEY_FILE (\($0))", isFromEnvironment: true)
      },
      program("SOPS_AGE_SSH_PRIVATE_KEY_CMD"),
      present("\(home)/.ssh/id_ed25519").map { file($0, as: $0) },
      present("\(home)/.ssh/id_rsa").map { file($0, as: $0) },
    ].compactMap { $0 }
  }

  /// The file that sops and age users keep their identities in.
  package var usualFile: String { Self.usualFile(environment: environment, home: home) }

  /// The same file for the environment of this process.
  package static var usualFile: String {
    usualFile(environment: ProcessInfo.processInfo.environment, home: HomeDirectory.path)
  }

  private static func usualFile(environment: [String: String], home: String) -> String {
    let folder =
      environment["XDG_CONFIG_HOME"].flatMap { $0.isEmpty ? nil : $0 } ?? "\(home)/.config"
    return "\(folder)/sops/age/keys.txt"
  }

  private func configured(_ path: String) -> IdentityFinding {
    var finding = file(path, as: "cluster.yaml (\(path))")
    finding.isConfigured = true
    finding.isAbsent = present(path) == nil
    return finding
  }

  private func variable(_ name: String) -> String? {
    environment[name].flatMap { $0.isEmpty ? nil : $0 }
  }

  private func present(_ path: String) -> String? {
    // What cannot be told is told as such when it is read.
    (try? AtomicFile.exists(path)) == false ? nil : path
  }

  /// Several keys may stand in one variable, apart by lines or blanks.
  private func text(_ name: String) -> IdentityFinding? {
    guard let text = variable(name) else { return nil }
    let keys = text.split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("#") }
    let lines = keys.flatMap { $0.split(whereSeparator: \.isWhitespace) }.joined(separator: "\n")
    return finding(as: name, isFromEnvironment: true) { () throws(Diagnostic) in
      try self.keys.identities(in: SecretValue(lines), path: name)
    }
  }

  /// What the programs of the environment print when they are told whose identity is wanted; nil
  /// when there are none.
  package var identitiesOfRecipient: (@Sendable (_ recipient: String) -> [any AgeIdentity])? {
    guard Self.programs.contains(where: { variable($0) != nil }) else { return nil }
    return { recipient in
      Self.programs.compactMap { self.program($0, for: recipient) }.flatMap(\.identities)
    }
  }

  private func program(_ name: String, for recipient: String? = nil) -> IdentityFinding? {
    guard let line = variable(name) else { return nil }
    return finding(as: name, isFromEnvironment: true) { () throws(Diagnostic) in
      let printed = try run(
        Program(variable: name, words: words(ofCommand: line), recipient: recipient))
      return try keys.identities(in: SecretValue(printed), path: name)
    }
  }

  private func file(
    _ path: String, as source: String, isFromEnvironment: Bool = false
  ) -> IdentityFinding {
    finding(as: source, isFromEnvironment: isFromEnvironment) { () throws(Diagnostic) in
      let file = try AtomicFile(reading: path)
      return try keys.identities(in: SecretValue(file.bytes), path: path)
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
      // What shows a place also quotes its line, and any line of such a file may be a key.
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

/// The words of a command line as a shell takes them apart, quotes and backslashes included, and
/// nothing else of a shell.
func words(ofCommand line: String) -> [String] {
  var words: [String] = []
  var word: String?
  var quote: Unicode.Scalar?
  var isEscaped = false
  for letter in line.unicodeScalars {
    if isEscaped {
      word = (word ?? "") + String(letter)
      isEscaped = false
    } else if letter == "\\", quote != "'" {
      isEscaped = true
    } else if let mark = quote {
      if letter == mark { quote = nil } else { word = (word ?? "") + String(letter) }
    } else if letter == "'" || letter == "\"" {
      quote = letter
      word = word ?? ""
    } else if letter.isWhitespace {
      if let whole = word { words.append(whole) }
      word = nil
    } else {
      word = (word ?? "") + String(letter)
    }
  }
  return words + [word].compactMap { $0 }
}
