import HelixModel
import HelixPlan
import HelixRun

/// One line of a plan, before colour codes are added.
struct PlanLine: Hashable {
  enum Role {
    /// An explanation or a step.
    case plain
    /// A short value that may share a line with other fields.
    case field
    /// The heading of the content that follows.
    case label
    /// A line of a file or an object.
    case content
    /// A remedy that contains a command.
    ///
    /// To keep the command pasteable, the line is never wrapped or merged across hosts.
    case command
  }

  var text: String
  var colour: Style.Colour?
  var role = Role.plain
  /// The remedy of a `command` line, which is rendered in place of `text`.
  var remedy: Remedy?

  init(_ text: String, _ colour: Style.Colour? = nil, role: Role = .plain) {
    self.text = URLLogins.hidden(in: text)
    self.colour = colour
    self.role = role
  }
}

/// The text for one resource's change in a plan.
struct ChangeText {
  let mark: PlanLine
  /// The resource without its host: `file:/etc/motd`.
  private(set) var name: String
  private(set) var reason: String
  /// The changed fields and contents, or the reason that the change is deferred or refused.
  var details: [PlanLine] = []
}

extension ChangeText {
  /// The level of detail for new files that helix-infra generates.
  enum GeneratedFiles { case names, contents }

  init(_ change: Change, generated: GeneratedFiles = .names) {
    name = printable(change.address.localName)
    switch change.status {
    case .deferred(let why):
      mark = PlanLine("!", .yellow)
      reason = "deferred"
      details = Self.explanation(why)
    case .refused(let why):
      mark = PlanLine("x", .red)
      reason = "refused"
      details = Self.explanation(why)
    case .planned:
      mark = change.isBookkeeping ? PlanLine(">", .faint) : Self.mark(change.action)
      reason = printable(change.reason) + Self.originSuffix(of: change)
      let named = generated == .names ? change.fields.filter(\.isWholeGeneratedFile) : []
      details = Self.fields(
        change.fields.filter { !named.contains($0) && !$0.repeats(change.address) },
        of: change.action, prefersNotes: generated == .names)
      if !named.isEmpty { details.insert(Self.generatedFiles(named), at: 0) }
    }
  }

  private static func generatedFiles(_ fields: [FieldChange]) -> PlanLine {
    let files = fields.map { printable($0.name.split(separator: "/").last ?? "") }
    let list =
      files.count > 3 ? "\(files[0]) and \(files.count - 1) more" : files.joined(separator: ", ")
    return PlanLine("writes \(list)", role: .field)
  }

  static func originSuffix(of change: Change) -> String {
    change.origin.map { "  (\(description(of: $0)))" } ?? ""
  }

  var title: String { reason.isEmpty ? name : "\(name)  \(reason)" }

  /// The name, the reason and the details, in this order.
  var lines: [String] { [name, reason] + details.map(\.text) }

  mutating func replaceLines(with lines: [String]) {
    (name, reason) = (lines[0], lines[1])
    for index in details.indices { details[index].text = lines[index + 2] }
  }

  static func mark(_ action: Action) -> PlanLine {
    switch action {
    case .create: PlanLine("+", .green)
    case .update: PlanLine("~", .yellow)
    case .replace: PlanLine("±", .yellow)
    case .delete: PlanLine("-", .red)
    case .none: PlanLine("=", .faint)
    }
  }

  static func description(of origin: Change.Origin) -> String {
    switch origin {
    case .files: "changed in the files"
    case .host: "changed on the host"
    }
  }

  private static func explanation(_ why: Diagnostic) -> [PlanLine] {
    let texts = [why.isDeferredByDependency ? nil : why.summary, why.reason.map { "why: \($0)" }]
    let fix = why.remedy.map { remedy in
      var line = PlanLine(printable("fix: \(remedy.text)"))
      // A stored remedy may have commands too.
      guard !remedy.parts.allSatisfy({ if case .text = $0 { true } else { false } }) else {
        return line
      }
      (line.role, line.remedy) = (.command, remedy.mapText(URLLogins.hidden))
      return line
    }
    return texts.compactMap { $0.map { PlanLine(printable($0)) } } + [fix].compactMap(\.self)
  }

  private static func fields(
    _ fields: [FieldChange], of action: Action, prefersNotes: Bool
  ) -> [PlanLine] {
    var texts: [PlanLine] = []
    var values: [PlanLine] = []
    let isNew = action == .create
    // Only count the newly tracked objects, because the plan already lists each object's change.
    let others = fields.filter {
      !prefersNotes || $0.name != FieldChange.trackedObject || $0.before != nil
    }
    if others.count < fields.count {
      values.append(PlanLine("tracked objects: \(fields.count - others.count) added", role: .field))
    }
    for field in others {
      if let note = field.note, prefersNotes || field.before == nil && field.diff == nil {
        texts.append(PlanLine(printable("\(field.name): \(note)")))
        continue
      }
      guard let diff = field.diff ?? field.multilineDiff else {
        let after = printable(field.after ?? "(none)")
        let before = field.before.map(printable) ?? (isNew ? nil : "(none)")
        let text = "\(printable(field.name)): " + (before.map { "\($0) -> " } ?? "") + after
        values.append(PlanLine(text, role: .field))
        continue
      }
      if !contentFields.contains(field.name) {
        let replaces = field.isWholeGeneratedFile && field.before != nil ? " is replaced with" : ""
        texts.append(PlanLine("\(printable(field.name))\(replaces):", role: .label))
      }
      texts += isNewText(diff) && field.isGenerated != true ? newText(diff) : diffLines(diff)
    }
    return values + texts
  }

  /// The fields shown without a label, because the resource name already identifies the file or object.
  private static let contentFields: Set<String> = ["content", "manifest"]

  /// Returns the lines of a diff that only adds content, without their `+` prefixes.
  private static func newText(_ diff: String) -> [PlanLine] {
    diff.split(separator: "\n", omittingEmptySubsequences: false).dropFirst().map { line in
      PlanLine(printable(line.hasPrefix("+") ? line.dropFirst() : line), role: .content)
    }
  }

  private static func diffLines(_ diff: String) -> [PlanLine] {
    diff.split(separator: "\n", omittingEmptySubsequences: false).map { line in
      let colour: Style.Colour? =
        switch line.utf8.first {
        case UInt8(ascii: "+"): .green
        case UInt8(ascii: "-"): .red
        case UInt8(ascii: "@"): .cyan
        default: nil
        }
      return PlanLine(printable(line), colour, role: .content)
    }
  }
}

/// Returns whether a diff only adds lines.
private func isNewText(_ diff: String) -> Bool {
  let lines = diff.split(separator: "\n", omittingEmptySubsequences: false)
  // The last line may be the marker "\ No newline at end of file".
  return lines.count > 1
    && lines.dropFirst().allSatisfy { $0.utf8.first == UInt8(ascii: "+") || $0.hasPrefix("\\ ") }
}

extension FieldChange {
  /// Whether the field is a fully rewritten generated file.
  ///
  /// A plan may omit the contents of such files.
  var isWholeGeneratedFile: Bool { isGenerated == true && diff.map(isNewText) != false }

  /// Returns whether the field only restates that the resource is new, as `jq: installed` does for `package:jq`.
  fileprivate func repeats(_ address: ResourceAddress) -> Bool {
    guard before == nil, let after else { return false }
    return after == address.name
      || after == "installed" && address.name.split(separator: ",").contains(name[...])
  }

  /// The diff between the old and new values, or nil if neither value is multiline.
  fileprivate var multilineDiff: String? {
    guard [before, after].contains(where: { $0?.contains("\n") == true }) else { return nil }
    return unifiedDiff(from: before ?? "", to: after ?? "")
  }
}
