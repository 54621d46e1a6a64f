package import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// A node's k3s configuration, redacted so that it is safe to share.
package enum RedactedNodeConfig {
  package static func requests(_ role: K3sNodeRole, in cluster: K3sCluster) -> [FactRequest] {
    cluster.facts.settings.requests(role) + [cluster.facts.settings.registries]
  }

  /// Returns one section for each file, and one for the unit's command line and variables.
  package static func text(
    of host: HostName, _ role: K3sNodeRole, in observation: Observation
  ) throws(Diagnostic) -> String {
    let files = try InstalledConfig.fact.value(in: observation, of: host).redactedFiles
    let registries = try InstalledRegistries.fact.value(in: observation, of: host)
    let unit = try InstalledUnit.fact(role).value(in: observation, of: host)
    var sections = Set(files.keys).union([K3sPaths.config]).sorted().map { ($0, files[$0]) }
    sections.append((K3sPaths.registries, registries?.redactedText))
    sections.append(("\(unit.service ?? role.service).service", description(of: unit)))
    return sections.map { "# \($0.0)\n\($0.1?.description ?? "(absent)\n")" }.joined(
      separator: "\n")
  }

  private static func description(of unit: InstalledUnit) -> RedactedText? {
    guard !unit.arguments.isEmpty else { return nil }
    let variables = Set(unit.variableNames).union(unit.settingVariables.keys).sorted().map {
      "\($0)=\(unit.settingVariables[$0] ?? RedactedText.placeholder)\n"
    }
    return RedactedText("ExecStart=\(unit.redactedCommand)\n" + variables.joined())
  }
}
