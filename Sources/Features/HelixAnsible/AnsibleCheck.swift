import HelixCluster
import HelixModel
import HelixPlan

/// The result of `ansible-playbook --check`, parsed from the output of report.py.
struct AnsibleCheck: Sendable {
  struct Task: Sendable {
    enum Outcome: String {
      case changed
      /// Check mode skips the task; a real run executes it.
      case runs
      /// The outcome depends on a task that check mode skips.
      case unknown
      case unreachable
      /// The host has no Python.
      case python
      /// The task needs sudo, but the host's password was refused.
      case password
      /// Ansible timed out waiting for sudo's password prompt.
      case prompt
      /// The task is read-only, so it has already run during the check.
      case ran
    }

    var host: HostName
    var name: String
    /// The task's location, as `file:line`.
    var source: String
    var outcome: Outcome
    var reason: String
    var diff: String

    /// The task's diff, split into one field per file.
    ///
    /// Ansible starts each file's diff with `--- before` and `+++ after: PATH`.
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

  /// A point at which `ansible-playbook` pauses until helix-infra confirms that a server can be stopped safely.
  struct Gate: Sendable {
    var name: String
    var play: String
    var host: HostName
  }

  var tasks: [Task] = []
  /// The prompts that the user must answer during the run.
  var questions: [String] = []
  var gates: [Gate] = []

  /// - Throws: a diagnostic if Ansible reported an error or did not complete the check.
  init(_ answer: FactAnswer, of command: AnsibleCommand) throws(Diagnostic) {
    var otherLines: [String] = []
    var checkedPlaybookCount = 0
    var directory = ""
    for line in answer.output.split(separator: "\n").map(String.init) {
      if line.hasPrefix("folder ") { directory = "\(line.dropFirst(7))/" }
      let event = line.split(separator: " ").first ?? ""
      let fields = String(line.unicodeScalars.dropFirst(event.unicodeScalars.count + 1))
        .replacing("\u{1E}", with: "\n")
        .split(separator: "\u{1F}", omittingEmptySubsequences: false)
      func field(_ number: Int) -> String { number < fields.count ? String(fields[number]) : "" }
      switch event {
      case "helix-end": checkedPlaybookCount += 1
      case "helix-ask": questions.append(field(0))
      case "helix-gate":
        gates.append(Gate(name: field(0), play: field(1), host: HostName(field(2))))
      case "helix-task":
        guard let outcome = Task.Outcome(rawValue: field(3)) else { continue }
        tasks.append(
          Task(
            host: HostName(field(0)), name: field(1),
            source: field(2).replacing(directory, with: ""),
            outcome: outcome, reason: field(4), diff: Self.hidingOldCredentials(field(5))))
      case "helix-failed":
        throw Diagnostic(
          field(0), remedy: field(1).isEmpty ? nil : "\(field(1))",
          at: parseSourceLocation(field(2).split(separator: ":"), below: directory).map {
            .source($0)
          })
      default: otherLines.append(line)
      }
    }
    // Do not require a result for every playbook if a host was unreachable, because Ansible then skips the remaining
    // playbooks.
    guard
      checkedPlaybookCount == command.playbookIndices.count
        || checkedPlaybookCount > 0 && !unavailableHosts.isEmpty
    else {
      throw AnsibleFailure(lines: otherLines, status: answer.status, command: command).diagnostic
    }
  }

  /// Hides the removed and unchanged lines of a diff if one of them looks like a credential.
  private static func hidingOldCredentials(_ diff: String) -> String {
    func isOld(_ line: Substring) -> Bool {
      line.hasPrefix(" ") || line.hasPrefix("-") && !line.hasPrefix("--- before")
    }
    let lines = diff.split(separator: "\n", omittingEmptySubsequences: false)
    let old = lines.filter(isOld).map { String($0.dropFirst()) }.joined(separator: "\n")
    guard CredentialPatterns.appear(inFile: old) else { return diff }
    return lines.map { isOld($0) ? "\($0.prefix(1))‹not shown›" : String($0) }.joined(
      separator: "\n")
  }

  /// A sorted summary, which does not depend on the order in which hosts respond.
  var summary: String {
    tasks.map { "\($0.host) \($0.source) \($0.outcome.rawValue) \($0.name)\n\($0.diff)" }.sorted()
      .joined(separator: "\n")
  }

  /// The hosts that Ansible cannot manage because of a connection failure, missing Python or a sudo failure.
  var unavailableHosts: [HostName] {
    Set(
      tasks.filter { [.unreachable, .python, .password, .prompt].contains($0.outcome) }.map(\.host)
    ).sorted()
  }
}

/// A failure of `ansible-playbook` to start or to load its playbooks.
struct AnsibleFailure {
  let lines: [String]
  let status: Int
  let command: AnsibleCommand

  var diagnostic: Diagnostic {
    if status == 127 {
      return Diagnostic(
        "ansible-playbook is not installed on this machine",
        reason: "the play cannot run natively: \(command.delegationReason)",
        remedy:
          "install it, for example: pipx install --include-deps ansible; or: apt install ansible")
    }
    // ansible-core 2.19 prefixes errors with "[ERROR]: ", earlier versions with "ERROR! ".
    let first = lines.lazy.compactMap { line -> String? in
      ["[ERROR]: ", "ERROR! "].first(where: line.hasPrefix).map { String(line.dropFirst($0.count)) }
    }.first
    // Ansible has no exit status for this failure; the text is from its parsing/vault/__init__.py.
    if let first, first.contains("no vault secrets") {
      return Diagnostic(
        "no vault password decrypts a file of the play", reason: first,
        remedy: "pass --vault-password-file FILE, or set vault_password_file in ansible.cfg",
        at: source.map { .source($0) })
    }
    if let first, let name = first.firstMatch(of: #/resolve module/action '(\w+\.\w+)\./#)?.1,
      name != "ansible.builtin"
    {
      return Diagnostic(
        first, reason: "Ansible needs the collection of every module in a delegated play",
        remedy:
          "check the module's name, or install its collection: \(.shell("ansible-galaxy collection install \(name)"))",
        at: source.map { .source($0) })
    }
    return Diagnostic(
      first ?? "ansible-playbook failed with exit status \(status)",
      reason: first == nil ? lines.last : "ansible-playbook rejected the playbook",
      remedy:
        "correct the playbook; for the full message, run ansible-playbook --syntax-check on it",
      at: source.map { .source($0) })
  }

  /// The source location parsed from Ansible's error message.
  ///
  /// ansible-core 2.19 prints `Origin: FILE:LINE:COLUMN`. Earlier versions print
  /// `appears to be in 'FILE': line L, column C`.
  private var source: SourceLocation? {
    let directory = lines.first { $0.hasPrefix("folder ") }.map { "\($0.dropFirst(7))/" } ?? ""
    for line in lines {
      var parts: [Substring] = []
      if line.hasPrefix("Origin: ") {
        parts = line.dropFirst(8).split(separator: ":")
      } else if let start = line.firstRange(of: "appears to be in '") {
        parts = line[start.upperBound...].split { "':,".contains($0) || $0 == " " }
          .filter { !["line", "column"].contains($0) }
      }
      if let location = parseSourceLocation(parts, below: directory) { return location }
    }
    return nil
  }
}

/// Parses a location from a file, a line and an optional column.
private func parseSourceLocation(_ parts: [Substring], below directory: String) -> SourceLocation? {
  guard parts.count >= 2, let line = Int(parts[1]) else { return nil }
  let column = parts.count > 2 ? Int(parts[2]) : nil
  return SourceLocation(
    file: String(parts[0]).replacing(directory, with: ""), line: line, column: column ?? 1)
}
