import HelixModel

/// The criteria of a `Match` line.
struct MatchRule: Sendable {
  /// The attribute that a criterion tests.
  enum Subject: String, Sendable, CaseIterable {
    case all, canonical, final, host, originalhost, user, localuser, exec
    // These criteria were added after OpenSSH 9.2.
    case localnetwork, tagged, command, sessiontype, version

    var takesValue: Bool { ![.all, .canonical, .final].contains(self) }
  }

  struct Criterion: Sendable {
    let subject: Subject
    let isNegated: Bool
    let value: String
  }

  let criteria: [Criterion]
  let location: SourceLocation

  /// Whether the rule contains `final`, which requests a second pass over the config with the resolved `HostName`.
  var wantsFinalPass: Bool { criteria.contains { $0.subject == .final } }

  /// The values that criteria are matched against.
  struct Context {
    let host: String
    let originalHost: String
    let user: String
    let localUser: String
    let isFinal: Bool
  }

  /// Returns whether all criteria match, or nil if the result depends on one that only the system's `ssh` supports.
  func matches(in context: Context) -> Bool? {
    var isUnknown = false
    for criterion in criteria {
      guard let answer = Self.evaluateCriterion(criterion, context) else {
        isUnknown = true
        continue
      }
      if answer == criterion.isNegated { return false }
    }
    return isUnknown ? nil : true
  }

  /// Returns whether only the system's `ssh` can evaluate a subject, such as `exec`.
  static func requiresOpenSSH(_ subject: Subject) -> Bool {
    [.exec, .localnetwork, .tagged, .command, .sessiontype, .version].contains(subject)
  }

  private static func evaluateCriterion(_ criterion: Criterion, _ context: Context) -> Bool? {
    let value = criterion.value
    switch criterion.subject {
    case .all: return true
    case .canonical, .final: return context.isFinal
    case .host: return ConfigPattern.evaluate(host: value, context.host) == .matches
    case .originalhost:
      return ConfigPattern.evaluate(host: value, context.originalHost) == .matches
    case .user: return ConfigPattern.evaluate(value, context.user) == .matches
    case .localuser: return ConfigPattern.evaluate(value, context.localUser) == .matches
    case .exec, .localnetwork, .tagged, .command, .sessiontype, .version: return nil
    }
  }
}

extension MatchRule {
  /// Parses the criteria of a `Match` line.
  ///
  /// - Throws: a `Diagnostic` for a line that OpenSSH also rejects.
  init(_ line: ConfigLine) throws(Diagnostic) {
    var words = line.matchArguments()[...]
    var criteria: [Criterion] = []
    while let word = words.popFirst() {
      guard let word else {
        throw Self.malformedMatchError("has an unclosed quotation mark", line)
      }
      guard !word.value.isEmpty else { break }
      guard !word.value.hasPrefix("#") else { break }
      let isNegated = word.value.hasPrefix("!")
      let name = isNegated ? String(word.value.dropFirst()) : word.value
      guard let subject = Subject(rawValue: name.lowercased()) else {
        throw Diagnostic(
          "\"\(name)\" is not a valid Match criterion", reason: "OpenSSH also rejects this file",
          remedy: suggestion(for: name, among: Subject.allCases.map(\.rawValue)),
          at: word.location)
      }
      var value = ""
      if subject.takesValue { value = try Self.value(after: word, &words) }
      criteria.append(Criterion(subject: subject, isNegated: isNegated, value: value))
      if subject == .all {
        try Self.checkAllCriterionIsAlone(word, criteria, words)
        break
      }
    }
    guard !criteria.isEmpty else { throw Self.malformedMatchError("has no criterion", line) }
    self.init(criteria: criteria, location: line.keyword.location)
  }

  private static func value(
    after word: Located<String>, _ words: inout ArraySlice<Located<String>?>
  ) throws(Diagnostic) -> String {
    guard let next = words.popFirst(), let value = next?.value, !value.isEmpty,
      !value.hasPrefix("#")
    else {
      throw Diagnostic(
        "the criterion \"\(word.value)\" has no value", reason: "OpenSSH also rejects this file",
        remedy: "add a value after the criterion", at: word.location)
    }
    return value
  }

  private static func checkAllCriterionIsAlone(
    _ word: Located<String>, _ criteria: [Criterion], _ rest: ArraySlice<Located<String>?>
  ) throws(Diagnostic) {
    let next = rest.first.flatMap { $0?.value } ?? ""
    guard criteria.count > 2 || !next.isEmpty && !next.hasPrefix("#") else { return }
    throw Diagnostic(
      "\"\(word.value)\" is combined with other criteria",
      reason: "it matches everything, so ssh allows it only alone",
      remedy: "remove either this criterion or the others", at: word.location)
  }

  private static func malformedMatchError(_ what: String, _ line: ConfigLine) -> Diagnostic {
    Diagnostic(
      "Match \(what)", reason: "OpenSSH also rejects this file",
      remedy: "use the form Match host *.example.org", at: line.keyword.location)
  }
}
