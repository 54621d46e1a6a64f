import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The environment file for `k3s.environment`, and the systemd drop-in that loads the file.
///
/// Using a drop-in avoids editing the unit, which another tool may have installed. If `k3s.environment` is not set,
/// this resource does not exist, and `K3sService` removes both files.
struct K3sEnvironment: ServicePart {
  static let kind = "k3s-environment"
  let node: K3sNode
  let declaredEnvironment: EnvironmentFile

  /// The content of the drop-in.
  ///
  /// It marks the environment file as optional, because k3s-uninstall.sh deletes that file but not the drop-in.
  private static let dropInText: TemplateText = """
    # \(GeneratedFile.marker)
    [Service]
    EnvironmentFile=-\(K3sPaths.declaredEnvironment)

    """

  /// Returns nil if cluster.yaml declares no environment.
  init?(node: K3sNode) {
    guard let declared = node.cluster.environment else { return nil }
    (self.node, self.declaredEnvironment) = (node, declared)
  }

  var dependencies: [Dependency] { dependencies(on: node.prerequisites) }

  var ownFacts: [FactQuery] {
    [FactQuery(InstalledEnvironment.fact, on: node.host)] + NodeSettings.facts(of: node)
  }

  func comparePartUncached(_ facts: inout FactReader) throws(Diagnostic) -> PartOutcome {
    let installed = try facts.read(InstalledEnvironment.fact, on: node.host)
    let bypass = ProxyBypass(
      node, declaredEnvironment, try facts.read(MachineFacts.fact, on: node.host))
    let wanted = bypass?.environment ?? declaredEnvironment
    let variables = try facts.read(InstalledUnit.fact(node.role), on: node.host).variableNames
    return try node.compareInCluster(&facts) { (facts, context) throws(Diagnostic) in
      let warnings = [
        bypass?.proxiedTrafficWarning(context.clusterState), bypass?.overrideWarning(variables),
      ].compactMap(\.self)
      var outdated: [FileWrite] = []
      for file in self.fileWrites(wanted, service: context.state.unit(self.node.role).name) {
        let fingerprint = try facts.fingerprints.fingerprint(of: file.content)
        if installed.fingerprints[file.path] != fingerprint { outdated.append(file) }
      }
      let fixesMode = installed.mode.map { $0 != "600 root" } ?? false
      guard !outdated.isEmpty || fixesMode else {
        return PartOutcome(.unchanged(reason: "already up to date", warning: warnings.first))
      }
      let fields =
        outdated.flatMap { self.fieldChanges($0, wanted, isNew: installed.mode == nil) }
        + (fixesMode ? [FieldChange("mode", before: installed.mode, after: "600 root")] : [])
      func change(_ placement: StartupFile.Placement) -> ResourceChange {
        let instructions =
          (fixesMode ? [restrictToRoot(K3sPaths.declaredEnvironment)] : [])
          + outdated.map { StartupFile.text($0).instruction(placement) }
        let title = "write the k3s environment on \(self.node.host)"
        return ResourceChange(
          installed.mode == nil ? .create : .update, fields: fields,
          reason: installed.mode == nil
            ? "the environment file does not exist"
            : outdated.isEmpty ? "file mode differs" : "the environment differs",
          warnings: warnings, needsRestart: !outdated.isEmpty,
          steps: [self.step("write", title, on: self.node.host, instructions)])
      }
      guard !outdated.isEmpty else { return PartOutcome(.change(change(.inPlace))) }
      return self.replace(outdated.map(StartupFile.text), context, change: change)
    }
  }

  private func fileWrites(_ wanted: EnvironmentFile, service: String) -> [FileWrite] {
    [
      FileWrite(path: K3sPaths.declaredEnvironment, content: wanted.content, mode: "0600"),
      FileWrite(path: K3sPaths.environmentDropIn(service), content: Self.dropInText),
    ]
  }

  /// Returns the plan fields for a file, showing secrets by name only.
  ///
  /// Previous values are not shown, because they may be secret.
  private func fieldChanges(
    _ file: FileWrite, _ wanted: EnvironmentFile, isNew: Bool
  ) -> [FieldChange] {
    guard file.path == K3sPaths.declaredEnvironment else {
      return [FieldChange(file.path, after: "reads \(K3sPaths.declaredEnvironment)")]
    }
    return wanted.variables.sorted { $0.key < $1.key }.map {
      FieldChange($0.key, after: $0.value.displayText, replacesUnreadValue: !isNew)
    }
  }
}

/// The files of `K3sEnvironment` on a host.
struct InstalledEnvironment: Sendable, Hashable {
  /// The mode and owner of the environment file; nil if it does not exist.
  var mode: String?
  /// The keyed fingerprint of each file, indexed by path.
  var fingerprints: [String: String] = [:]

  static let fact = Fact<InstalledEnvironment>(
    "k3s-environment",
    command: """
      \(ScriptLibrary.checksums)
      [ ! -f \(K3sPaths.declaredEnvironment) ] || stat -c 'mode %a %U' \(K3sPaths.declaredEnvironment)
      for helix_file in \(K3sPaths.declaredEnvironment) \(K3sPaths.environmentDropIn("*")); do
        [ ! -f "$helix_file" ] || printf 'file %s %s\\n' "$helix_file" "$(helix_fingerprint <"$helix_file")"
      done
      echo end
      """,
    parse: parse, summary: \.summary)

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledEnvironment {
    let lines = FactLines(answer.output)
    guard lines.has("end") else {
      throw Diagnostic(
        "cannot read \(K3sPaths.declaredEnvironment)", reason: "the output is incomplete")
    }
    var installed = InstalledEnvironment(mode: lines["mode"])
    for pair in lines.all("file").map(words) where pair.count == 2 {
      installed.fingerprints[pair[0]] = pair[1]
    }
    return installed
  }

  private var summary: String {
    let files = fingerprints.sorted { $0.key < $1.key }.map {
      "\($0.key) \(abbreviatedHash($0.value))"
    }
    return (files + [mode ?? "absent"]).joined(separator: ", ")
  }
}
