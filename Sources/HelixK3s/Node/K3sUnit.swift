package import HelixModel
package import HelixPlan
import HelixSpec

/// The systemd unit of k3s, its environment file, and the commands and scripts that come with it.
package struct K3sUnit: ServicePart {
  package static let kind = "k3s-unit"
  package let node: K3sNode

  package init(node: K3sNode) {
    self.node = node
  }

  package var dependencies: [Dependency] { dependencies(on: [node.address(K3sArtifact.kind)]) }

  private var fact: Fact<InstalledUnit> { InstalledUnit.fact(node.role) }

  package var ownFacts: [FactQuery] { NodeSettings.facts(of: node) }

  package func decidePart(_ facts: inout FactReader) throws(Diagnostic) -> PartOutcome {
    let installed = try facts.read(fact, on: node.host)
    let digest = { [fingerprints = facts.fingerprints] (text: String) in
      fingerprints.digest(of: text)
    }
    return try node.compareInCluster(&facts) { (facts, context) throws(Diagnostic) in
      let wanted = try NodeSettings(self.node, context.membership.joinConfig, &facts)
        .settings(.written)
      if let lost = self.lostFlags(installed, wanted) { return PartOutcome(.refused(lost)) }
      let pieces = self.pieces(installed, digest)
      guard !pieces.isEmpty else {
        let reason =
          installed.isOurs
          ? "unit is up to date" : "an equivalent unit from another tool is installed"
        return PartOutcome(.unchanged(reason: reason))
      }
      guard !installed.runsK3s(self.node.role) else {
        return PartOutcome(.change(self.change(pieces, installed, .inPlace)))
      }
      // The scripts are staged and rolled back together with a new unit.
      return self.replace(pieces.compactMap(\.file).map(StartupFile.text), context) {
        self.change(pieces, installed, $0)
      }
    }
  }

  private func change(
    _ pieces: [Piece], _ installed: InstalledUnit, _ placement: StartupFile.Placement
  ) -> ResourceChange {
    ResourceChange(
      installed.text == nil ? .create : .update, fields: pieces.map(\.field),
      reason: installed.text == nil
        ? "unit file does not exist" : "unit file or related files differ",
      needsRestart: !installed.runsK3s(node.role),
      steps: [
        step(
          "write", "write the \(node.role.service) systemd unit on \(node.host)", on: node.host,
          pieces.map { $0.instruction(placement) })
      ])
  }
}

// MARK: - Files and links

extension K3sUnit {
  /// The files and scripts that install the unit on a host without k3s.
  package var setupOfNewHost: (files: [FileWrite], scripts: [String]) {
    let links = Dictionary(InstalledUnit.commands.map { ($0, InstalledUnit.Link.none) }) { $1 }
    let nothing = InstalledUnit(variables: [], scripts: [:], links: links)
    let pieces = pieces(nothing) { $0 }
    return (pieces.compactMap(\.file), pieces.compactMap(\.script))
  }

  /// One difference and its fix.
  private struct Piece {
    enum Fix {
      case write(FileWrite)
      case run(script: String)
    }

    var field: FieldChange
    var fix: Fix

    var file: FileWrite? { if case .write(let file) = fix { file } else { nil } }
    var script: String? { if case .run(let script) = fix { script } else { nil } }

    func instruction(_ placement: StartupFile.Placement) -> Instruction {
      switch fix {
      case .write(let file): StartupFile.text(file).instruction(placement)
      case .run(let script): .run(script: script)
      }
    }
  }

  private func pieces(_ installed: InstalledUnit, _ digest: (String) -> String) -> [Piece] {
    let unit = installed.runsK3s(node.role) ? nil : unitPiece(installed)
    return [unit, environmentPiece(installed)].compactMap(\.self)
      + scriptPieces(installed, digest) + linkPieces(installed)
  }

  private func unitPiece(_ installed: InstalledUnit) -> Piece {
    let path = K3sPaths.unit(node.role)
    let text = NodeScripts.unit(node.role)
    return Piece(
      field: FieldChange(path, diff: unifiedDiff(from: installed.text ?? "", to: text)),
      fix: .write(FileWrite(path: path, content: TemplateText(text))))
  }

  /// Returns the fix for the environment file; helix-infra manages its mode, and the user its content.
  private func environmentPiece(_ installed: InstalledUnit) -> Piece? {
    guard installed.environmentMode != "600 root" else { return nil }
    let path = K3sPaths.environment(node.role)
    return Piece(
      field: FieldChange(path, before: installed.environmentMode, after: "600 root"),
      fix: .run(
        script: "umask 077; [ -e \(path) ] || : >\(path); chown root: \(path) && chmod 600 \(path)")
    )
  }

  private func scriptPieces(
    _ installed: InstalledUnit, _ digest: (String) -> String
  ) -> [Piece] {
    let scripts = [
      (K3sPaths.killScript, NodeScripts.kill),
      (K3sPaths.uninstallScript(node.role), NodeScripts.uninstall(node.role)),
    ]
    return scripts.compactMap { path, text in
      let has = installed.scripts[path]
      guard has != "other", has != digest(text) else { return nil }
      return Piece(
        field: FieldChange(path, before: has.map(short), after: short(digest(text))),
        fix: .write(FileWrite(path: path, content: TemplateText(text), mode: "0755")))
    }
  }

  private func linkPieces(_ installed: InstalledUnit) -> [Piece] {
    InstalledUnit.commands.filter { installed.links[$0] == InstalledUnit.Link.none }.map { name in
      let path = "/usr/local/bin/\(name)"
      return Piece(
        field: FieldChange(path, after: "k3s"),
        fix: .run(script: "[ -e \(path) ] || ln -sfn k3s \(path)"))
    }
  }

  /// Returns an error if another tool's unit has flags that the config lacks, since adopting it would drop them.
  private func lostFlags(_ installed: InstalledUnit, _ wanted: K3sSettings) -> Diagnostic? {
    guard !installed.runsK3s(node.role) else { return nil }
    // These paths are the default ones, or the host would have been refused for its layout.
    let owned = Set(ConfigRules.managedKeys.keys).union(["data-dir", "config"])
    let lost = installed.flags.values.filter { key, value in
      if key == "tls-san" { return !Set(value.items).isSubset(of: wanted[key]?.items ?? []) }
      return !owned.contains(key) && wanted[key]?.plain != value.plain
    }
    guard !lost.isEmpty else { return nil }
    let settings = lost.sorted { $0.key < $1.key }.map { key, value in "\(key): \(value.plain)" }
    let unsupported = lost.keys.filter { K3sFlags.refused[$0] != nil }.sorted()
    return Diagnostic(
      "the systemd unit on \(node.host) has settings that are not in cluster.yaml: "
        + settings.joined(separator: ", "),
      reason: "helix-infra keeps all settings in \(K3sPaths.config), so these would be lost",
      remedy: unsupported.isEmpty
        ? "add them to k3s.\(node.role.rawValue)-config, or remove them from the unit"
        : "remove \(unsupported.joined(separator: ", ")) from the unit: cluster.yaml does not"
          + " support such settings",
      at: node.location)
  }
}

extension InstalledUnit {
  var isOurs: Bool { text?.contains(GeneratedFile.mark) ?? false }

  /// Returns whether the unit runs k3s in the given role: a generated unit must match exactly, and another tool's is
  /// compared by the command that it starts.
  func runsK3s(_ role: K3sNodeRole) -> Bool {
    guard let text else { return false }
    if isOurs { return text == NodeScripts.unit(role) }
    return command == [K3sPaths.binary, role.rawValue]
  }

  /// The words of `ExecStart`, without quotes.
  private var command: [String] {
    guard let line = text?.split(separator: "\n").first(where: { $0.hasPrefix("ExecStart=") })
    else { return [] }
    return words(of: line.dropFirst("ExecStart=".count)).map { word in
      String(word.filter { $0 != "'" && $0 != "\"" })
    }
  }

  /// The settings that the unit gives k3s as flags.
  var flags: K3sSettings {
    var settings = K3sSettings()
    var rest = command.dropFirst(2)
    while let word = rest.popFirst() {
      guard word.hasPrefix("--") else { continue }
      let halves = word.dropFirst(2).split(separator: "=", maxSplits: 1).map(String.init)
      guard let key = halves.first else { continue }
      var value = halves.count > 1 ? halves[1] : "true"
      if halves.count == 1, let next = rest.first, !next.hasPrefix("-") {
        value = next
        rest.removeFirst()
      }
      let word: K3sConfigValue.Word =
        value.hasPrefix(InstalledConfig.hiddenMark) ? .hidden("") : .text(value)
      settings.values[key, default: K3sConfigValue(words: [], isList: false)].words.append(word)
    }
    return settings
  }
}
