import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The state of the files of `K3sFiles` on a host.
struct InstalledFiles: Sendable, Hashable {
  struct File: Sendable, Hashable {
    /// The mode and the owner.
    var mode: String
    var fingerprint: String
    /// The content; empty if it may be secret.
    var text: RedactedText
  }

  /// The existing files of `k3s.files`, by path.
  var files: [String: File] = [:]
  /// The paths of `k3s.files` at which the host has something other than a regular file.
  var irregularPaths: [String]
  /// The files that settings name, but that do not exist.
  var missingPaths: [String]
  var pathsChangedSinceStart: [String]
  /// The script that records missing and outdated checksums, if there are any.
  var pendingRecordScript: String?

  /// The fact used to parse the response to any node's request.
  static let fact: Fact<InstalledFiles> = fact(.server, declared: [], named: [], tracked: [])

  static func fact(_ role: K3sNodeRole, declared: [K3sFile], named: [String], tracked: [String])
    -> Fact<InstalledFiles>
  {
    Fact(
      "k3s-files",
      command: .filesFact(
        role: role.rawValue, declared: declared.map(\.path).joined(separator: " "),
        public: declared.filter { !$0.isSecret }.map(\.path).joined(separator: " "),
        named: named.joined(separator: " "), tracked: tracked.joined(separator: " ")),
      setup: unitCache, parse: parse, summary: \.summary)
  }

  /// Returns a script that records the files as those that the running k3s has read.
  static func recordScript(_ paths: [String], of unit: String) -> String {
    let arguments = ([unit] + paths).map(shellQuoted).joined(separator: " ")
    return renderScript("\(ScriptLibrary.trackedFiles)\nhelix_record_tracked_files \(arguments)")
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledFiles {
    let lines = FactLines(answer.output)
    guard lines.has("end") else {
      throw Diagnostic("cannot read the files that k3s uses", reason: "the output is incomplete")
    }
    var installed = InstalledFiles(
      irregularPaths: lines.all("irregular"), missingPaths: lines.all("missing"),
      pathsChangedSinceStart: lines.all("newer"))
    for fields in lines.all("file").map(words) where fields.count == 4 {
      installed.files[fields[0]] = File(
        mode: "\(fields[1]) \(fields[2])", fingerprint: fields[3],
        text: RedactedText(lines.all("|\(fields[0])").map { "\($0)\n" }.joined()))
    }
    if let unit = lines["unit"], lines.has("unrecorded") {
      installed.pendingRecordScript = recordScript(lines.all("unrecorded"), of: unit)
    }
    return installed
  }

  private var summary: String {
    var parts = files.sorted { $0.key < $1.key }.map {
      "\($0.key) \(abbreviatedHash($0.value.fingerprint)) (\($0.value.mode))"
    }
    parts += irregularPaths.map { "\($0) is not a regular file" }
    parts += missingPaths.map { "\($0) absent" }
    parts += pathsChangedSinceStart.map { "\($0) changed since k3s started" }
    return parts.isEmpty ? "no managed or changed files" : parts.joined(separator: ", ")
  }
}
