import HelixSOPS
import HelixSecrets

/// What `secrets doctor` found, before the list of problems.
struct DoctorText {
  /// Files whose rule is explained line by line.
  let explained: [String]

  func render(_ reading: DoctorInput) -> String {
    let parts = [
      identities(reading), rules(reading), files(reading), explanations(reading),
      cluster(reading.cluster),
    ]
    return parts.filter { !$0.isEmpty }.joined(separator: "\n")
  }

  private func identities(_ reading: DoctorInput) -> String {
    let lines = reading.findings.flatMap { finding -> [String] in
      if finding.isAbsent { return ["  \(finding.source): does not exist"] }
      return finding.recipients.isEmpty
        ? ["  \(finding.source): \(finding.problem == nil ? "no identities" : "cannot be read")"]
        : finding.recipients.map { "  \(finding.source): \(short($0))" }
    }
    return "Identities on this machine\n" + (lines.isEmpty ? "  none\n" : text(lines))
  }

  private func rules(_ reading: DoctorInput) -> String {
    guard let config = reading.config else { return "Rules\n  no .sops.yaml found\n" }
    let lines = (config.rules ?? []).map { rule in
      let path = rule.pathPattern.map { "path_regex \"\($0.text)\"" } ?? "every path"
      let keys = rule.keyGroups.flatMap(\.keys).map { short($0.name) }
      return "  \(rule.number). \(path): \(keys.joined(separator: ", "))"
    }
    return "Rules in \(config.file)\n" + (lines.isEmpty ? "  none\n" : text(lines))
  }

  private func files(_ reading: DoctorInput) -> String {
    let own = Set(reading.findings.flatMap(\.recipients))
    let sealed = reading.scan.sealed
    let opened = sealed.count { _, document in
      own.contains { document.isWrapped(for: .age($0)) }
    }
    return "Files\n  \(reading.scan.count) scanned, \(sealed.count) encrypted, "
      + "\(opened) of them for an identity on this machine\n"
  }

  private func explanations(_ reading: DoctorInput) -> String {
    let lines = reading.scan.files.filter { explained.contains($0.path) }.flatMap { file in
      ["  \(file.path)"] + (file.decision?.explanation ?? []).map { "    \($0)" }
    }
    return lines.isEmpty ? "" : "Rule matching\n" + text(lines)
  }

  private func cluster(_ cluster: ClusterKeys?) -> String {
    guard let cluster else { return "" }
    let lines = cluster.entries.map { entry in
      let unknown = entry.unknown > 0 ? ["\(entry.unknown) not found on this machine"] : []
      let keys = entry.recipients.map(short) + unknown
      return "  \(entry.namespace)/\(cluster.name) \(entry.key): "
        + (keys.isEmpty ? "no identity" : keys.joined(separator: ", "))
    }
    return "Identities in the cluster\n"
      + (lines.isEmpty ? "  Secret \(cluster.name) does not exist\n" : text(lines))
  }

  private func text(_ lines: [String]) -> String { lines.map { $0 + "\n" }.joined() }

  /// Hybrid recipients have some two thousand letters.
  private func short(_ recipient: String) -> String {
    recipient.count > 100 ? "\(recipient.prefix(24))…\(recipient.suffix(8))" : recipient
  }
}

/// What a rotation did, or would do, as text.
struct RotationText {
  let isDone: Bool

  func render(_ rotations: [(path: String, rotation: Rotation)]) -> String {
    let files = rotations.map { path, rotation in
      "\(path): data key \(isDone ? "rotated" : "would be rotated")\n"
        + KeyChangeText.lines(rotation.change)
    }
    return files.joined() + advice(rotations.filter { !$0.rotation.change.removed.isEmpty })
  }

  /// The values that a removed recipient still knows.
  private func advice(_ rotations: [(path: String, rotation: Rotation)]) -> String {
    let places = rotations.flatMap { path, rotation in
      rotation.places.map { place in
        let document = place.document > 0 ? " (document \(place.document + 1))" : ""
        return "  \(path)\(document) \(place.steps.sopsPath)\n"
      }
    }
    guard !places.isEmpty else { return "" }
    return "\nThe removed recipients could read these values; rotate each one at its source:\n"
      + places.joined()
  }
}

/// How the recipients of a file change, as text.
enum KeyChangeText {
  static func render(_ change: KeyChange, of path: String) -> String {
    guard !change.isEmpty else { return "\(path): its recipients match its rule\n" }
    return "\(path):\n" + lines(change)
  }

  static func lines(_ change: KeyChange) -> String {
    let added = change.added.map { "  + \($0.kind) \($0.name)\n" }
    let removed = change.removed.map { "  - \($0.kind) \($0.name)\n" }
    let regrouped = change.isRegrouped ? ["  ~ key groups changed to match the rule\n"] : []
    return (added + removed + regrouped).joined()
  }
}
