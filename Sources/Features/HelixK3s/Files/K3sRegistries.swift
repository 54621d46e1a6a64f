import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// k3s's registries.yaml, if cluster.yaml declares its content.
///
/// It is compared as a whole, by keyed fingerprint: a hand-written file is overwritten once, and
/// passwords never leave the host.
struct K3sRegistries: ServicePart {
  static let kind = "k3s-registries"
  let node: K3sNode

  var dependencies: [Dependency] { dependencies(on: node.prerequisites) }

  var ownFacts: [FactQuery] { [FactQuery(node.cluster.facts.settings.registries, on: node.host)] }

  func comparePartUncached(_ facts: inout FactReader) throws(Diagnostic) -> PartOutcome {
    let installed = try facts.read(InstalledRegistries.fact, on: node.host)
    guard let wanted = node.cluster.registries else {
      return PartOutcome(.unchanged(reason: "not managed by helix-infra"))
    }
    let fingerprint = try facts.fingerprints.fingerprint(of: wanted.content)
    let isSame = installed != nil && installed?.fingerprint == fingerprint
    if isSame, installed?.mode == "600 root" {
      return PartOutcome(.unchanged(reason: "already up to date"))
    }
    return try node.compareInCluster(&facts) { (_, context) throws(Diagnostic) in
      let change = { self.change($0, installed, wanted, isSame: isSame) }
      if isSame { return PartOutcome(.change(change(restrictToRoot(K3sPaths.registries)))) }
      let file = StartupFile.text(
        FileWrite(path: K3sPaths.registries, content: wanted.content, mode: "0600"))
      return self.replace([file], context) { change(file.instruction($0)) }
    }
  }

  /// Warns that removing `k3s.registries` leaves the file, which the user may want to manage from now on.
  static func removalWarning(_ node: K3sNode, _ context: NodeContext) -> Diagnostic? {
    guard node.cluster.registries == nil, context.state.hasGeneratedRegistries else { return nil }
    return Diagnostic(
      "k3s.registries was removed, but registries.yaml remains on the nodes, with any passwords",
      reason: "helix-infra does not delete \(K3sPaths.registries), and k3s still uses it",
      remedy: "to empty the file, apply k3s.registries: {} once; to keep the file, delete its"
        + " first line on each node",
      severity: .warning)
  }

  private func change(
    _ instruction: Instruction, _ installed: InstalledRegistries?, _ wanted: RegistriesFile,
    isSame: Bool
  ) -> ResourceChange {
    let title = "write registries.yaml on \(node.host)"
    return ResourceChange(
      installed == nil ? .create : .update, fields: fieldChanges(installed, wanted, isSame: isSame),
      reason: changeReason(installed, isSame: isSame), needsRestart: !isSame,
      steps: [step("write", title, on: node.host, [instruction])])
  }

  private func fieldChanges(
    _ installed: InstalledRegistries?, _ wanted: RegistriesFile, isSame: Bool
  ) -> [FieldChange] {
    var fields: [FieldChange] = []
    if !isSame {
      fields.append(
        FieldChange(
          K3sPaths.registries, from: installed?.redactedText,
          to: RedactedText(wanted.content.displayText)))
    }
    if let installed, installed.mode != "600 root" {
      fields.append(FieldChange("mode", before: installed.mode, after: "600 root"))
    }
    return fields
  }

  private func changeReason(_ installed: InstalledRegistries?, isSame: Bool) -> String {
    if isSame { return "file mode differs" }
    return installed == nil ? "registries.yaml does not exist" : "registries.yaml differs"
  }
}
