import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// k3s's registries.yaml, if cluster.yaml declares its content.
///
/// It is compared as a whole, by keyed fingerprint: a hand-written file is overwritten once, and
/// passwords never reach a plan.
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

/// A registries.yaml that helix-infra wrote, and that neither cluster.yaml nor a task declares.
///
/// It is deleted without a restart, because updating helix-infra finds files whose setting was removed long ago.
struct RegistriesRemoval: K3sResource {
  static let kind: String = K3sRegistries.kind
  let node: K3sNode

  init?(_ node: K3sNode, _ facts: FactReader) {
    let task = ResourceAddress(host: node.host, kind: "file", name: K3sPaths.registries)
    guard node.cluster.registries == nil, !facts.declaredAddresses.contains(task),
      facts.observation.value(of: K3sHostState.fact, on: node.host)?.hasGeneratedRegistries == true
    else { return nil }
    self.node = node
  }

  var dependencies: [Dependency] { dependencies(on: node.prerequisites) }

  var ownFacts: [FactQuery] { [] }

  func compareUncached(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let title: String = "delete registries.yaml on \(node.host)"
    let change = ResourceChange(
      .delete, fields: [FieldChange(K3sPaths.registries, before: "written by helix-infra")],
      reason: "k3s.registries was removed; its mirrors and logins end at the next restart of k3s",
      needsRestart: false,
      steps: [
        step("delete", title, on: node.host, [.run(titled: title, "rm -f \(K3sPaths.registries)")])
      ])
    return try node.compareInCluster(&facts) { (_, _) throws(Diagnostic) in .change(change) }
  }
}
