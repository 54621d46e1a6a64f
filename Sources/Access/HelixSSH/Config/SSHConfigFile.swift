import HelixModel

/// A parsed SSH config file, independent of any host.
struct SSHConfigFile: Sendable {
  /// A parsed directive.
  enum Statement: Sendable {
    case host([String])
    case match(MatchRule)
    case include([SSHConfigFile])
    case set(SSHConfigSetting.Effect)
    /// An unknown keyword, which is an error unless the host's `IgnoreUnknown` matches it.
    case unknown(Located<String>)
  }

  let statements: [Statement]
}

/// Evaluates config files for one host, in the same order as ssh.
struct ConfigEvaluator {
  private(set) var options: SSHOptions
  private(set) var problems: [Diagnostic] = []
  private(set) var wantsFinalPass = false
  private let originalHostName: String
  private let local: LocalUser
  /// The name to match against `Host` patterns.
  ///
  /// This is the destination in the first pass, and the resolved `HostName` in the final pass.
  private var host: String
  private var isFinalPass = false

  init(_ options: SSHOptions, host: String, local: LocalUser) {
    self.options = options
    self.host = host
    self.local = local
    originalHostName = host
  }

  /// Evaluates the files in order: the user's file, then the system-wide file.
  mutating func read(_ files: [SSHConfigFile]) throws(Diagnostics) {
    do throws(Diagnostic) {
      for file in files { try read(file, isActive: true, neverMatches: false) }
    } catch {
      problems.append(error)
    }
    guard problems.isEmpty else { throw Diagnostics(problems) }
  }

  /// Evaluates the files again with the resolved `HostName`, as `Match final` requires.
  mutating func evaluateFinalPass(_ files: [SSHConfigFile], finalName: String) throws(Diagnostics) {
    isFinalPass = true
    host = finalName
    try read(files)
  }

  /// Evaluates one file.
  ///
  /// `neverMatches` is true for a file included from an inactive block. The settings in such a file are ignored.
  private mutating func read(
    _ file: SSHConfigFile, isActive: Bool, neverMatches: Bool
  ) throws(Diagnostic) {
    var isActive = isActive
    for statement in file.statements {
      switch statement {
      case .set(let effect): if isActive { effect(&options) }
      case .host(let patterns):
        isActive = !neverMatches && ConfigPattern.evaluate(patterns, host) == .matches
      case .match(let rule):
        if rule.wantsFinalPass { wantsFinalPass = true }
        isActive = neverMatches ? false : try matches(rule)
      case .include(let files):
        for file in files { try read(file, isActive: isActive, neverMatches: !isActive) }
      case .unknown(let name): checkUnknown(name)
      }
    }
  }

  private mutating func matches(_ rule: MatchRule) throws(Diagnostic) -> Bool {
    var host = host
    if !isFinalPass, let name = options.hostName {
      host = try ConfigTokenExpander.expand(hostName: name, originalHost: originalHostName)
    }
    let context = MatchRule.Context(
      host: host, originalHost: originalHostName, user: options.user ?? local.name,
      localUser: local.name, isFinal: isFinalPass)
    if let answer = rule.matches(in: context) { return answer }
    let undecided = rule.criteria.first { MatchRule.requiresOpenSSH($0.subject) }
    options.setIfUnset(
      SSHOptions.OpenSSHOnlyOption(
        keyword: "\(rule.location)",
        reason: "Match \(undecided?.subject.rawValue ?? "") at \(rule.location)"))
    return false
  }

  private mutating func checkUnknown(_ name: Located<String>) {
    guard !options.ignores(name.value) else { return }
    let problem = Diagnostic(
      "unknown ssh option \"\(name.value)\"",
      reason: "helix-infra does not recognize this option, and OpenSSH also rejects this file",
      remedy: nearestName(to: name.value, among: ConfigKeyword.names).map {
        "did you mean \"\($0)\"?"
      } ?? "see man 5 ssh_config for valid options, or list the option in an earlier IgnoreUnknown"
        + " line",
      at: name.location)
    if !problems.contains(problem) { problems.append(problem) }
  }
}
