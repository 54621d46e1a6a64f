package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

/// The files of `k3s.files` on a node, and the other files that its settings name.
///
/// `K3sService` deletes the files of removed entries, because this resource does not exist without any files.
struct K3sFiles: ServicePart {
  static let kind = "k3s-files"
  private static let mode = "600 root"

  let node: K3sNode
  /// The files whose changes need a restart, sorted.
  let trackedPaths: [String]
  private let declared: [K3sFile]
  /// The files that settings name and that something else writes, sorted.
  fileprivate let unmanagedPaths: [String]

  /// Returns nil if the node has no such files.
  init?(node: K3sNode) {
    let named = NamedFiles(node)
    self.node = node
    declared = node.cluster.files(of: node.role)
    let paths = declared.map(\.path)
    trackedPaths = named.readAtStartup.union(paths).sorted()
    unmanagedPaths = named.readAtStartup.union(named.reloaded).subtracting(paths).sorted()
    if paths.isEmpty, unmanagedPaths.isEmpty { return nil }
  }

  var dependencies: [Dependency] { dependencies(on: node.prerequisites) }

  var fact: Fact<InstalledFiles> {
    InstalledFiles.fact(node.role, declared: declared, named: unmanagedPaths, tracked: trackedPaths)
  }

  var ownFacts: [FactQuery] { [FactQuery(fact, on: node.host)] }

  func comparePartUncached(_ facts: inout FactReader) throws(Diagnostic) -> PartOutcome {
    let installed = try facts.read(InstalledFiles.fact, on: node.host)
    let written = ServiceFiles.pathsWrittenByTasks(on: node.host, facts)
    if let conflict = conflict(installed) {
      return PartOutcome(.refused(conflict))
    }
    let warning = missingFilesWarning(installed.missingPaths.filter { !written.contains($0) })
    let markers = try facts.read(K3sHostState.fact, on: node.host).fileMarkers
    var difference = Difference()
    for file in declared {
      let current = installed.files[file.path]
      if let current, try Self.hasSameContent(file, current, facts.fingerprints) {
        difference.adopt(file, current, markers: markers)
      } else {
        difference.replace(file, current)
      }
    }
    guard !difference.fields.isEmpty else {
      return PartOutcome(.unchanged(reason: "already up to date", warning: warning))
    }
    return try node.compareInCluster(&facts) { (_, context) throws(Diagnostic) in
      let change = { self.change(difference, $0, installed, warning: warning) }
      guard !difference.replacements.isEmpty else { return PartOutcome(.change(change(.inPlace))) }
      return self.replace(difference.replacements, context, change: change)
    }
  }

  private static func hasSameContent(
    _ file: K3sFile, _ current: InstalledFiles.File, _ fingerprints: any Fingerprinter
  ) throws(Diagnostic) -> Bool {
    if try fingerprints.fingerprint(of: file.content) == current.fingerprint { return true }
    guard file.isSecret else { return false }
    // A file loses its last line break when it is stored as a secret.
    return try fingerprints.fingerprint(of: file.content.followed(by: "\n")) == current.fingerprint
  }

  private func change(
    _ difference: Difference, _ placement: StartupFile.Placement, _ installed: InstalledFiles,
    warning: Diagnostic?
  ) -> ResourceChange {
    let needsRestart = !difference.replacements.isEmpty
    let writes = difference.corrections + difference.replacements.map { $0.instruction(placement) }
    return ResourceChange(
      installed.files.isEmpty ? .create : .update, fields: difference.fields,
      reason: needsRestart ? "the files differ from k3s.files" : "the content already matches",
      warnings: [warning].compactMap(\.self), needsRestart: needsRestart,
      steps: [step("write", "write k3s.files on \(node.host)", on: node.host, writes)])
  }

  private struct Difference {
    var fields: [FieldChange] = []
    /// The files and markers that a restart activates.
    var replacements: [StartupFile] = []
    /// The instructions that need no restart.
    var corrections: [Instruction] = []

    mutating func adopt(_ file: K3sFile, _ current: InstalledFiles.File, markers: [FileMarker]) {
      if !markers.contains(FileMarker(file)) {
        fields.append(FieldChange(file.path, after: "managed by k3s.files"))
        corrections.append(.write(FileMarker(file).write))
      }
      if current.mode != K3sFiles.mode {
        fields.append(
          FieldChange("mode of \(file.path)", before: current.mode, after: K3sFiles.mode))
        corrections.append(restrictToRoot(file.path))
      }
    }

    mutating func replace(_ file: K3sFile, _ current: InstalledFiles.File?) {
      let text = file.content.displayText
      fields.append(
        file.isSecret
          ? FieldChange(file.path, after: text, replacesUnreadValue: current != nil)
          : FieldChange(file.path, from: current?.text, to: RedactedText(text)))
      let content = FileWrite(path: file.path, content: file.content, mode: "0600")
      let marker = FileMarker(file).write
      // With this order, an interruption never leaves secret content with a public marker.
      replacements += (file.isSecret ? [marker, content] : [content, marker]).map(StartupFile.text)
    }
  }
}

extension K3sNode {
  /// The files that the node's settings name and that are not in `k3s.files`, sorted.
  package var unmanagedFiles: [String] { K3sFiles(node: self)?.unmanagedPaths ?? [] }
}

// MARK: - Reboots

extension K3sNode {
  /// The facts that `trackedFileChanges` reads.
  package var trackedFileQueries: [FactQuery] { K3sFiles(node: self)?.ownFacts ?? [] }

  /// Returns the tracked files that have changed since k3s started, and a warning about missing ones.
  package func trackedFileChanges(_ facts: inout FactReader) throws(Diagnostic)
    -> (paths: [String], warning: Diagnostic?)
  {
    guard let files = K3sFiles(node: self) else { return ([], nil) }
    let installed = try facts.read(InstalledFiles.fact, on: host)
    let managed = try facts.read(K3sHostState.fact, on: host).fileMarkers.map(\.file)
    let deleted = cluster.files(of: role).map(\.path).filter {
      managed.contains($0) && installed.files[$0] == nil
    }
    return (
      installed.pathsChangedSinceStart + deleted, files.missingFilesWarning(installed.missingPaths)
    )
  }
}

// MARK: - Diagnostics

extension K3sFiles {
  private func conflict(_ installed: InstalledFiles) -> Diagnostic? {
    declared.first { installed.irregularPaths.contains($0.path) }.map { file in
      Diagnostic(
        "\(file.path) on \(node.host) is not a regular file",
        reason: "k3s.files cannot replace a directory or a device",
        remedy: "set path to the full path of the file", at: file.location)
    }
  }

  fileprivate func missingFilesWarning(_ paths: [String]) -> Diagnostic? {
    guard !paths.isEmpty else { return nil }
    let ofOtherRole = node.cluster.files(of: node.role == .server ? .agent : .server)
    var remedy: Remedy = "add them to k3s.files in cluster.yaml"
    if let file = ofOtherRole.first(where: { paths.contains($0.path) }) {
      remedy = "set the role of \(file.path) in k3s.files to \(node.role.rawValue) or all"
    }
    return Diagnostic(
      "k3s settings name files that do not exist on \(node.host): \(paths.joined(separator: ", "))",
      reason: "k3s can fail to start without them",
      remedy: "\(remedy), or correct the settings", at: node.place,
      severity: .warning)
  }
}
