package import HelixModel
package import HelixPlan
import HelixSpec

/// Compares a node's effective settings with the declared ones, regardless of where each value is set.
extension EffectiveSettings {
  /// Reads the settings of a node; nil if its files cannot be parsed.
  package static func read(
    _ node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> EffectiveSettings? {
    EffectiveSettings(
      try facts.read(InstalledConfig.fact, on: node.host),
      try facts.read(InstalledUnit.fact(node.role), on: node.host), node.role)
  }

  /// Returns the reason k3s ignores a flag on this node, or nil if the flag applies or is unknown.
  package func reasonIgnored(_ key: String) -> String? {
    guard let flag = K3sFlags[key] else { return nil }
    guard flag.applies(to: role) else { return "it is a server-only flag" }
    let isUnused = key.hasPrefix("datastore-") && all["datastore-endpoint"] == nil
    return isUnused ? "it applies only to an external datastore" : nil
  }

  /// Returns the keys to exclude when comparing settings.
  ///
  /// Either k3s no longer reads these keys after joining, or a separate check refuses changes to them.
  package func uncomparedKeys(for wanted: K3sSettings) -> Set<String> {
    let keys = Self.joinKeys.union(["config", "data-dir", "node-label", "node-name", "node-taint"])
      // Also exclude keys that `init` drops: ineffective flags, and `with-node-id` (replaced by the full node name).
      .union(["with-node-id"] + K3sFlags.all.map(\.name).filter { reasonIgnored($0) != nil })
    // Exclude the agent token if a declared secret replaces its file. `ImmutableKeys` compares the two tokens.
    let replacesFile = wanted["agent-token"] != nil && all["agent-token-file"] != nil
    return replacesFile ? keys.union(["agent-token", "agent-token-file"]) : keys
  }

  /// Returns the keys whose effective value changes when the wanted settings replace config.yaml and the flags.
  package func changedKeys(
    for wanted: K3sSettings, in version: K3sVersion, _ fingerprints: any Fingerprinter
  ) throws(Diagnostic) -> [String] {
    let (current, before) = (replaceableSettings, all.withoutDefaults)
    let after = migrated(to: wanted).all.withoutDefaults
    var changed: [String] = []
    let keys = Set(before.values.keys).union(after.values.keys)
    for key in keys.subtracting(uncomparedKeys(for: wanted)).sorted() {
      // Skip undeclared keys that `init` may have omitted: unknown keys, which servers ignore, and flags that
      // version 0.2 did not know.
      let isTooNew =
        K3sFlags.firstRelease(with: key, after: version, onAgents: role == .agent) != nil
      if wanted[key] == nil, K3sFlags[key]?.wasUnknown != false || isTooNew { continue }
      if try fingerprints.areSame(current.canonicalValues(key), wanted.canonicalValues(key)) {
        continue
      }
      if try fingerprints.areSame(before.canonicalValues(key), after.canonicalValues(key)) {
        continue
      }
      if try fingerprints.areSame(before.canonicalValues(key), wanted.canonicalValues(key)) {
        continue
      }
      changed.append(key)
    }
    return changed
  }

  /// Returns an error if a file in config.yaml.d would override a change to config.yaml.
  package func dropInOverrideRefusal(
    to wanted: K3sSettings, on node: K3sNode, _ fingerprints: any Fingerprinter
  ) throws(Diagnostic) -> Diagnostic? {
    // Skip labels and taints, which are applied through the API, and join settings, which existing members ignore.
    let ignored: Set<String> = ["cluster-init", "node-label", "node-taint", "server", "token-file"]
    for key in wanted.without(ignored).values.keys.sorted() {
      guard let path = dropIn(replacing: key) else { continue }
      let value = wanted.canonicalValues(key)
      var isInEffect = false
      for settings in [replaceableSettings, settingsToDeclare, all, migrated(to: wanted).all] {
        if try fingerprints.areSame(settings.canonicalValues(key), value) { isInEffect = true }
      }
      guard !isInEffect else { continue }
      return Diagnostic(
        "cannot change \(key) on \(node.host)",
        reason: "\(path) sets it too, and k3s reads that file after config.yaml",
        remedy: "remove \(key) from that file, or give it the same value there", at: node.place)
    }
    return nil
  }
}
