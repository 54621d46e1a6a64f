import HelixModel
import HelixPlan

/// What `ansible-playbook --check` says, as report.py prints it.
struct AnsibleCheck: Sendable {
  struct Task: Sendable {
    enum Outcome: String {
      case changed
      /// The check passes it over.
      case runs
      /// It depends on what the check passes over.
      case unknown
      case unreachable
      /// The host has no Python.
      case python
      /// The check has run it, since it changes nothing.
      case ran
    }

    var host: HostName
    var name: String
    /// Where it is written: `file:line`.
    var place: String
    var outcome: Outcome
    var reason: String
    var diff: String

    /// A difference for each file; Ansible's begin with `--- before` and `+++ after: PATH`.
    var fields: [FieldChange] {
      var fields: [FieldChange] = []
      for line in diff.split(separator: "\n") where !line.hasPrefix("--- ") {
        if line.hasPrefix("+++ ") {
          let name = line.split(separator: " ", maxSplits: 2).dropFirst(2).first.map(String.init)
          fields.append(FieldChange(name ?? "difference", diff: ""))
        } else if let last = fields.indices.last {
          let before = fields[last].diff ?? ""
          fields[last].diff = before.isEmpty ? String(line) : "\(before)\n\(line)"
        }
      }
      return fields
    }
  }

  /// Where the run waits until a server may be stopped.
  struct Gate: Sendable {
    var name: String
    var play: String
    var host: HostName
  }

  var tasks: [Task] = []
  /// What the run will ask whoever applies.
  var questions: [String] = []
  var gates: [Gate] = []

  /// - Throws: why Ansible did not begin.
  init(_ answer: FactAnswer, of command: AnsibleCommand) throws(Diagnostic) {
    var rest: [String] = []
    var ends = 0
    var folder = ""
    for line in answer.output.split(separator: "\n").map(String.init) {
      if line.hasPrefix("folder ") { folder = "\(line.dropFirst(7))/" }
      let kind = line.split(separator: " ").first ?? ""
      let fields = String(line.unicodeScalars.dropFirst(kind.unicodeScalars.count + 1))
        .replacing("\u{1E}", with: "\n")
        .split(separator: "\u{1F}", omittingEmptySubsequences: false)
      func field(_ number: Int) -> String { number < fields.count ? String(fields[number]) : "" }
      switch kind {
      case "helix-end": ends += 1
      case "helix-ask": questions.append(field(0))
      case "helix-gate":
        gates.append(Gate(name: field(0), play: field(1), host: HostName(field(2))))
      case "helix-task":
        guard let outcome = Task.Outcome(rawValue: field(3)) else { continue }
        tasks.append(
          Task(
            host: HostName(field(0)), name: field(1), place: field(2).replacing(folder, with: ""),
            outcome: outcome, reason: field(4), diff: field(5)))
      case "helix-failed":
        throw Diagnostic(
          field(0), remedy: field(1).isEmpty ? nil : field(1),
          at: location(field(2).split(separator: ":"), below: folder).map { .source($0) })
      default: rest.append(line)
      }
    }
    // It stops behind a playbook with hosts that it cannot reach.
    guard ends == command.playbooks.count || ends > 0 && !missing.isEmpty else {
      throw AnsibleFailure(lines: rest, status: answer.status, command: command).diagnostic
    }
  }

  /// The same for the same changes; hosts answer in any order.
  var summary: String {
    tasks.map { "\($0.host) \($0.place) \($0.outcome.rawValue) \($0.name)\n\($0.diff)" }.sorted()
      .joined(separator: "\n")
  }

  /// Hosts that Ansible cannot work on.
  var missing: [HostName] {
    Set(tasks.filter { [.unreachable, .python].contains($0.outcome) }.map(\.host)).sorted()
  }
}

/// Why `ansible-playbook` did not begin.
struct AnsibleFailure {
  let lines: [String]
  let status: Int
  let command: AnsibleCommand

  var diagnostic: Diagnostic {
    if status == 127 {
      return Diagnostic(
        "ansible-playbook is not installed on this machine",
        reason: "it runs plays that are not native: \(command.reason)",
        remedy:
          "install it, for example: pipx install --include-deps ansible; or: apt install ansible")
    }
    // ansible-core 2.19 begins errors with the first of these, earlier versions with the second.
    let first = lines.lazy.compactMap { line -> String? in
      ["[ERROR]: ", "ERROR! "].first(where: line.hasPrefix).map { String(line.dropFirst($0.count)) }
    }.first
    return Diagnostic(
      first ?? "ansible-playbook failed with exit status \(status)",
      reason: first == nil ? lines.last : "ansible-playbook does not accept it",
      remedy: "correct it, or see the whole message with: ansible-playbook --syntax-check",
      at: place.map { .source($0) })
  }

  /// 2.19 writes `Origin: FILE:LINE:COLUMN`, earlier versions `appears to be in 'FILE': line L, column C`.
  private var place: SourceLocation? {
    let folder = lines.first { $0.hasPrefix("folder ") }.map { "\($0.dropFirst(7))/" } ?? ""
    for line in lines {
      var cells: [Substring] = []
      if line.hasPrefix("Origin: ") {
        cells = line.dropFirst(8).split(separator: ":")
      } else if let start = line.firstRange(of: "appears to be in '") {
        cells = line[start.upperBound...].split { "':,".contains($0) || $0 == " " }
          .filter { !["line", "column"].contains($0) }
      }
      if let location = location(cells, below: folder) { return location }
    }
    return nil
  }
}

/// A place from its file, line and perhaps column.
private func location(_ cells: [Substring], below folder: String) -> SourceLocation? {
  guard cells.count >= 2, let line = Int(cells[1]) else { return nil }
  let column = cells.count > 2 ? Int(cells[2]) : nil
  return SourceLocation(
    file: String(cells[0]).replacing(folder, with: ""), line: line, column: column ?? 1)
}
