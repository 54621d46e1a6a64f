import HelixModel

/// A configuration file of ssh as a list of statements, the same for all hosts.
struct SSHConfigFile: Sendable {
  /// A line that says something.
  enum Statement: Sendable {
    case host([String])
    case match(MatchRule)
    case include([SSHConfigFile])
    case set(SSHConfigSetting.Effect)
    /// An error unless `IgnoreUnknown` names it, which may depend on the host.
    case unknown(Located<String>)
  }

  let statements: [Statement]
}

/// Reads what the files say about one host, in the order in which ssh would.
struct ConfigEvaluator {
  private(set) var options: SSHOptions
  private(set) var problems: [Diagnostic] = []
  private(set) var wantsFinalPass = false
  private let original: String
  private let local: LocalUser
  /// The name that `Host` looks at: as asked for, and in the final pass where it really is.
  private var host: String
  private var isFinal = false

  init(_ options: SSHOptions, host: String, local: LocalUser) {
    self.options = options
    self.host = host
    self.local = local
    original = host
  }

  /// Goes through files, the user's before the system's.
  mutating func read(_ files: [SSHConfigFile]) throws(Diagnostics) {
    do throws(Diagnostic) {
      for file in files { try read(file, isActive: true, isDormant: false) }
    } catch {
      problems.append(error)
    }
    guard problems.isEmpty else { throw Diagnostics(problems) }
  }

  /// Goes through them once more with the host's final name, for `Match final`.
  mutating func readAgain(_ files: [SSHConfigFile], finalName: String) throws(Diagnostics) {
    isFinal = true
    host = finalName
    try read(files)
  }

  /// Goes through a file; in one that is included where nothing counts (`isDormant`), nothing does.
  private mutating func read(
    _ file: SSHConfigFile, isActive: Bool, isDormant: Bool
  ) throws(Diagnostic) {
    var isActive = isActive
    for statement in file.statements {
      switch statement {
      case .set(let effect): if isActive { effect(&options) }
      case .host(let patterns):
        isActive = !isDormant && ConfigPattern.judge(patterns, host) == .matches
      case .match(let rule):
        if rule.wantsFinalPass { wantsFinalPass = true }
        isActive = isDormant ? false : try holds(rule)
      case .include(let files):
        for file in files { try read(file, isActive: isActive, isDormant: !isActive) }
      case .unknown(let name): checkUnknown(name)
      }
    }
  }

  private mutating func holds(_ rule: MatchRule) throws(Diagnostic) -> Bool {
    var host = host
    if !isFinal, let name = options.hostName {
      host = try Tokens.fill(hostName: name, original: original)
    }
    let situation = MatchRule.Situation(
      host: host, originalHost: original, user: options.user ?? local.name,
      localUser: local.name, isFinal: isFinal)
    if let answer = rule.holds(in: situation) { return answer }
    let undecided = rule.criteria.first { MatchRule.isUndecidable($0.subject) }
    options.keep(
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
