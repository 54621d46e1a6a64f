import HelixSOPS
import HelixSecrets

/// Renders the overview that `secrets doctor` prints before its diagnostics.
struct DoctorText {
  /// The paths of the files for which rule matching is explained in detail.
  let explainedPaths: [String]

  func render(_ reading: DoctorInput) -> String {
    let parts = [
      identitiesSection(reading), rulesSection(reading), filesSection(reading),
      explanationsSection(reading),
      cluster(reading.cluster),
    ]
    return parts.filter { !$0.isEmpty }.joined(separator: "\n")
  }

  private func identitiesSection(_ reading: DoctorInput) -> String {
    let lines = reading.findings.flatMap { finding -> [String] in
      if finding.isConfiguredFileMissing { return ["  \(finding.source): does not exist"] }
      return finding.recipients.isEmpty
        ? ["  \(finding.source): \(finding.problem == nil ? "no identities" : "cannot be read")"]
        : finding.recipients.map { "  \(finding.source): \(abbreviated($0))" }
    }
    return "Identities on this machine\n" + (lines.isEmpty ? "  none\n" : text(lines))
  }

  private func rulesSection(_ reading: DoctorInput) -> String {
    guard let config = reading.config else { return "Rules\n  no .sops.yaml found\n" }
    let lines = (config.rules ?? []).map { rule in
      let path = rule.pathPattern.map { "path_regex \"\($0.text)\"" } ?? "every path"
      let keys = rule.keyGroups.flatMap(\.keys).map { abbreviated($0.name) }
      return "  \(rule.number). \(path): \(keys.joined(separator: ", "))"
    }
    return "Rules in \(config.file)\n" + (lines.isEmpty ? "  none\n" : text(lines))
  }

  private func filesSection(_ reading: DoctorInput) -> String {
    let own = Set(reading.findings.flatMap(\.recipients))
    let sealed = reading.scan.encryptedFiles
    let decryptable = sealed.count { _, document in
      own.contains { document.isWrapped(for: .age($0)) }
    }
    return "Files\n  \(reading.scan.count) scanned, \(sealed.count) encrypted, "
      + "\(decryptable) of them for an identity on this machine\n"
  }

  private func explanationsSection(_ reading: DoctorInput) -> String {
    let lines = reading.scan.files.filter { explainedPaths.contains($0.path) }.flatMap { file in
      ["  \(file.path)"] + (file.decision?.explanation ?? []).map { "    \($0)" }
    }
    return lines.isEmpty ? "" : "Rule matching\n" + text(lines)
  }

  private func cluster(_ cluster: ClusterKeys?) -> String {
    guard let cluster else { return "" }
    let lines = cluster.entries.map { entry in
      let unknown = entry.unknown > 0 ? ["\(entry.unknown) not found on this machine"] : []
      let keys = entry.recipients.map(abbreviated) + unknown
      return "  \(entry.namespace)/\(cluster.name) \(entry.key): "
        + (keys.isEmpty ? "no identity" : keys.joined(separator: ", "))
    }
    return "Identities in the cluster\n"
      + (lines.isEmpty ? "  Secret \(cluster.name) does not exist\n" : text(lines))
  }

  private func text(_ lines: [String]) -> String { lines.map { $0 + "\n" }.joined() }

  /// Abbreviates a long recipient; hybrid recipients have about 2,000 characters.
  private func abbreviated(_ recipient: String) -> String {
    recipient.count > 100 ? "\(recipient.prefix(24))…\(recipient.suffix(8))" : recipient
  }
}

/// Renders the result of a data key rotation or its dry run.
struct RotationText {
  /// Whether the keys were rotated; false for a dry run.
  let isDone: Bool

  func render(_ rotations: [(path: String, rotation: DataKeyRotation)]) -> String {
    let files = rotations.map { path, rotation in
      "\(path): data key \(isDone ? "rotated" : "to be rotated")\n"
        + KeyChangeText.lines(rotation.change)
    }
    return files.joined() + advice(rotations.filter { !$0.rotation.change.removed.isEmpty })
  }

  /// Lists the values that a removed recipient could read.
  private func advice(_ rotations: [(path: String, rotation: DataKeyRotation)]) -> String {
    let places = rotations.flatMap { path, rotation in
      rotation.secretLocations.map { place in
        let document = place.document > 0 ? " (document \(place.document + 1))" : ""
        return "  \(path)\(document) \(place.steps.sopsPath)\n"
      }
    }
    guard !places.isEmpty else { return "" }
    return "\nThe removed recipients could read these values; rotate each one at its source:\n"
      + places.joined()
  }
}

/// Renders the changes to a file's recipients.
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
