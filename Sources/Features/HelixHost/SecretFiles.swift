package import HelixModel
package import HelixPlan
package import HelixSpec

/// Tracks which files on a host contain secrets.
///
/// When a secret is removed from a task, these records keep the file's old content out of the plan's diff.
package enum SecretFiles {
  /// The applied-state entries stored on each host.
  package typealias Records = [HostName: [String: String]]

  private typealias ObservedFile = (path: String, content: String, isPrivate: Bool)

  private static let recordKeyPrefix = "secret in "

  /// Records "1" for each file that contains a secret after a run, and "0" for each file written without a secret.
  package static func record(after plan: Plan, done: Set<StepID>, in records: inout Records) {
    let writes = Set(
      plan.graph.steps.filter {
        done.contains($0.id) && $0.instructions.contains { $0.content != nil }
      }.map(\.id))
    for change in plan.changes {
      for used in change.usedFacts {
        if let path = path(in: used.fact, named: "sealed-file") {
          records[used.host]?[recordKeyPrefix + path] = "1"
        } else if let path = path(in: used.fact, named: "file"),
          change.steps.contains(where: writes.contains)
        {
          records[used.host]?[recordKeyPrefix + path] = "0"
        }
      }
    }
  }

  /// Detects and records untracked files that contain secrets, such as files written by version 0.1
  /// or another tool.
  ///
  /// Only lines that appear in no task's plaintext content are searched for secrets. A file with such a line already
  /// differs from its desired content, so redacting its checksum cannot cause a spurious change.
  package static func detect(
    in observation: Observation, tasks: [TaskCall], addingTo records: inout Records,
    looksLikeCredential: (String) -> Bool, hasSecret: (String) -> Bool
  ) {
    for (host, calls) in Dictionary(grouping: tasks, by: \.host) {
      guard case .answered(let answers) = observation.hosts[host] else { continue }
      let declared = Set(calls.compactMap { diffableContent(of: $0) })
      var differing: [ObservedFile] = []
      for (id, answer) in answers {
        guard let path = path(in: id, named: "file"),
          let separator = answer.output.firstRange(of: "\n\n")
        else { continue }
        let content = String(answer.output[separator.upperBound...])
        guard !declared.contains(content) else { continue }
        let mode = (try? Fact.file(path).parse(answer))?.mode
        differing.append(
          (
            path, content,
            isPrivate: mode.flatMap { Int($0, radix: 8) }.map { $0 & 0o004 == 0 } ?? false
          ))
      }
      guard !differing.isEmpty else { continue }
      let plain = Set(declared.flatMap { lines(of: $0) })
      for file in differing {
        let removed = lines(of: file.content).filter { !plain.contains($0) }.joined(separator: "\n")
        let record = records[host] ?? [:]
        guard !removed.isEmpty,
          mayContainPreviouslyWrittenSecret(file, calls, record: record)
            || replacesForeignContent(of: file, calls, record: record)
              && (file.isPrivate || looksLikeCredential(removed))
            || hasSecret(removed)
        else { continue }
        records[host, default: [:]][recordKeyPrefix + file.path] = "1"
      }
    }
  }

  /// Returns whether a task replaces content that helix-infra did not write.
  ///
  /// Files that other resources edit, such as /etc/fstab, are excluded, because their plans need the content.
  private static func replacesForeignContent(
    of file: ObservedFile, _ calls: [TaskCall], record: [String: String]
  ) -> Bool {
    calls.contains { call in
      contentKey(of: call, writing: file.path).map { record[$0] != shortDigest(file.content) }
        ?? false
    }
  }

  /// Returns the key of a task's content in the applied state, or nil if the task does not write the path.
  private static func contentKey(of call: TaskCall, writing path: String) -> String? {
    guard let dest = try? Arguments(call).path("dest"),
      path == dest || path == call.sourceName.map({ "\(dest)/\($0)" })
    else { return nil }
    return "\(ResourceAddress(host: call.host, kind: "file", name: dest))\tcontent"
  }

  /// Returns whether version 0.1, which recorded no secrets, may have written one to the file.
  ///
  /// `AppliedState` replaces secrets with their names before hashing content. If the recorded hash matches neither the
  /// file's current content nor its desired content, the file probably contains a secret. A file that has changed both
  /// on the host and in its task is a false positive.
  private static func mayContainPreviouslyWrittenSecret(
    _ file: ObservedFile, _ calls: [TaskCall], record: [String: String]
  ) -> Bool {
    guard record[recordKeyPrefix + file.path] == nil else { return false }
    return calls.contains { call in
      guard let key = contentKey(of: call, writing: file.path), let applied = record[key]
      else { return false }
      return applied != shortDigest(file.content)
        && applied != diffableContent(of: call).map(shortDigest)
    }
  }

  /// Returns the content that a task writes, or nil if the content has a secret or is too large for a diff.
  private static func diffableContent(of call: TaskCall) -> String? {
    if let bytes = call.bytes {
      return bytes.count <= FileState.maxDiffBytes ? String(decoding: bytes, as: UTF8.self) : nil
    }
    guard let text = Arguments(call).templateText("content")?.plain else { return nil }
    return text.utf8.count <= FileState.maxDiffBytes ? text : nil
  }

  private static func lines(of text: String) -> [String] {
    text.utf8.split { $0 == 0x0A || $0 == 0x0D }.map { String(decoding: $0, as: UTF8.self) }
  }

  /// Redacts the content and checksum of each recorded secret file in the observed facts.
  ///
  /// The checksum is redacted because it would expose a short secret.
  package static func redact(_ records: Records, from observation: inout Observation) {
    for (host, record) in records {
      guard case .answered(var answers) = observation.hosts[host] else { continue }
      for (id, answer) in answers {
        guard let path = path(in: id, named: "file"), record[recordKeyPrefix + path] == "1",
          let checksum = answer.output.firstRange(of: "\nsha256 ")
        else { continue }
        answers[id]?.output = answer.output[..<checksum.upperBound] + "‹redacted›\n"
      }
      observation.hosts[host] = .answered(answers)
    }
  }

  /// Returns the path in a fact ID of the form `NAME:PATH`, which may be prefixed with a user.
  private static func path(in fact: FactID, named name: String) -> String? {
    let id = ":\(fact.rawValue)"
    return id.firstRange(of: ":\(name):").map { id[$0.upperBound...].replacing("\n", with: " ") }
  }
}
