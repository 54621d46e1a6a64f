import HelixCluster
import HelixModel

/// The settings that `init` of version 0.1 imported incorrectly.
///
/// Those versions parsed values such as `y`, `~` and `1.10` differently from k3s. The user did not choose the imported
/// values, so they do not trigger a restart of an adopted node.
struct MisimportedSettings {
  private let node: K3sNode
  private(set) var keys: Set<String> = []

  init(
    _ node: K3sNode, _ config: InstalledConfig, _ unit: InstalledUnit, declared: K3sSettings,
    _ fingerprints: any Fingerprinter
  ) throws(Diagnostic) {
    self.node = node
    guard unit.isAdopted, case let former = config.decoded(by: K3sConfigReader.legacyEntries),
      former != config,
      let actual = EffectiveSettings(config, unit, node.role)?.settingsToDeclare,
      let imported = EffectiveSettings(former, unit, node.role)?.settingsToDeclare
    else { return }
    for key in Set(declared.values.keys).union(actual.values.keys) {
      let value = declared.canonicalValues(key)
      if try fingerprints.areSame(actual.canonicalValues(key), value) { continue }
      if try fingerprints.areSame(imported.canonicalValues(key), value) { keys.insert(key) }
    }
  }

  var warning: Diagnostic? {
    guard !keys.isEmpty else { return nil }
    let names = keys.sorted().joined(separator: ", ")
    return Diagnostic(
      "k3s on \(node.host) uses another value than the inventory has for: \(names)",
      reason: "k3s reads y as true, 1.10 as 1.1 and null as unset, and trims blanks; this"
        + " difference causes no restart, but the next restart may apply the inventory's value",
      remedy: "declare the value that the annotation k3s.io/node-args of node \(node.name) shows",
      at: node.place, severity: .warning)
  }
}
