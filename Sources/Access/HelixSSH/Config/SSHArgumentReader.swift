import HelixModel

/// Parses `ssh` arguments into options and collects errors.
struct SSHArgumentReader {
  private(set) var options: SSHOptions
  private(set) var problems: [Diagnostic] = []
  private var remainingArguments: ArraySlice<Located<String>> = []

  init(_ options: SSHOptions) { self.options = options }

  /// Parses arguments and merges them into `options`.
  mutating func read(_ arguments: [Located<String>]) {
    remainingArguments = arguments[...]
    while let argument = remainingArguments.popFirst() { read(argument) }
  }

  private mutating func read(_ argument: Located<String>) {
    let text = argument.value
    guard text.hasPrefix("-"), let letter = text.dropFirst().first else {
      return reportInvalidArgument(
        "\"\(text)\" is not an ssh option", reason: "only options are allowed here",
        remedy: "use the form -o Name=value", argument)
    }
    if Self.keywordsByFlag[letter] != nil || letter == "o" || letter == "F" {
      guard let value = value(of: argument) else { return }
      return applyOption(letter, value)
    }
    switch letter {
    case "4", "6": options.family = letter == "4" ? .v4 : .v6
    case "A", "K":
      options.setIfUnset(
        SSHOptions.OpenSSHOnlyOption(keyword: "-\(letter)", reason: "the argument -\(letter)"))
    case "C", "q", "T", "x", "a", "n", "k", "v": break
    default:
      return reportInvalidArgument(
        "the ssh option \"\(text)\" is not supported",
        reason: "the option conflicts with the commands that helix-infra runs over SSH",
        remedy: "use a supported option: -o Name=value, -b, -B, -c, -F, -i, -I, -J, -l, -m, -p,"
          + " -4, -6, -A, -K",
        argument)
    }
    // Flags can be combined, and the last option may take a value: -4lops.
    let others = text.dropFirst(2)
    if !others.isEmpty { read(Located("-\(others)", at: argument.location)) }
  }

  /// The short options that correspond to an ssh_config keyword.
  private static let keywordsByFlag: [Unicode.Scalar: String] = [
    "b": "BindAddress", "B": "BindInterface", "c": "Ciphers", "i": "IdentityFile",
    "I": "PKCS11Provider", "J": "ProxyJump", "l": "User", "m": "MACs", "p": "Port",
  ]

  private mutating func applyOption(_ letter: Unicode.Scalar, _ value: Located<String>) {
    switch letter {
    case "o": set(value.value, of: value)
    case "F": options.setIfUnset(\.configFile, value)
    default:
      // Quote the value so that it stays one word.
      let quoted =
        ["c", "i", "l", "m", "p"].contains(letter) ? ConfigLine.quoted(value.value) : value.value
      set("\(Self.keywordsByFlag[letter] ?? "") \(quoted)", of: value)
    }
  }

  /// Returns an option's value: the attached text, or else the next argument.
  private mutating func value(of argument: Located<String>) -> Located<String>? {
    let attached = argument.value.dropFirst(2)
    if !attached.isEmpty { return Located(String(attached), at: argument.location) }
    if let next = remainingArguments.popFirst() { return next }
    reportInvalidArgument(
      "the ssh option \"\(argument.value)\" has no value", reason: "it is the last argument",
      remedy: "add a value after the option", argument)
    return nil
  }

  private mutating func reportInvalidArgument(
    _ summary: String, reason: String, remedy: Remedy?, _ argument: Located<String>
  ) {
    problems.append(Diagnostic(summary, reason: reason, remedy: remedy, at: argument.location))
  }
}

// MARK: - Options by name

extension SSHArgumentReader {
  /// Applies the value of `-o` as an ssh_config line.
  private mutating func set(_ text: String, of argument: Located<String>) {
    do throws(ConfigLine.Problem) {
      guard let line = try ConfigLine.read(text.utf8, at: .fixed(argument.location)) else {
        return reportEmptyOption(argument)
      }
      try applyOption(line, argument)
    } catch {
      switch error {
      case .noValue: reportEmptyOption(argument)
      case .openQuote:
        reportInvalidArgument(
          "the ssh option \"\(argument.value)\" has an unclosed quotation mark",
          reason: "OpenSSH also rejects this value", remedy: "add the closing quotation mark",
          argument)
      }
    }
  }

  private mutating func applyOption(
    _ line: ConfigLine, _ argument: Located<String>
  ) throws(ConfigLine.Problem) {
    let name = line.keyword.value
    guard let keyword = ConfigKeyword.named(name) else {
      return reportUnknownOption(name, argument)
    }
    switch keyword.kind {
    case .host, .match, .include:
      return reportInvalidArgument(
        "\(keyword.name) cannot be given as an argument",
        reason: "ssh accepts this keyword only in config files",
        remedy: "put it in a config file and pass the file with -F", argument)
    default: break
    }
    do throws(Diagnostic) {
      let setting = SSHConfigSetting(keyword: keyword, line: line, origin: .argument)
      if let effect = try setting.effect() { effect(&options) }
    } catch {
      problems.append(error)
    }
  }

  private mutating func reportEmptyOption(_ argument: Located<String>) {
    reportInvalidArgument(
      "the ssh option \"\(argument.value)\" has no value",
      reason: "an option needs a name and a value", remedy: "use the form -o Name=value", argument)
  }

  private mutating func reportUnknownOption(_ name: String, _ argument: Located<String>) {
    guard !options.ignores(name) else { return }
    reportInvalidArgument(
      "unknown ssh option \"\(name)\"", reason: "helix-infra does not recognize this option",
      remedy: nearestName(to: name, among: ConfigKeyword.names).map { "did you mean \"\($0)\"?" }
        ?? "see man 5 ssh_config for valid options", argument)
  }
}
