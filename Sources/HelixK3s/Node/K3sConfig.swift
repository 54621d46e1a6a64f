import HelixModel
import HelixPlan
import HelixSpec

/// The k3s config file, compared by its settings rather than by its text.
struct K3sConfig: CorrectableResource {
  static let kind = "k3s-config"
  let node: K3sNode

  var dependencies: [Dependency] { dependencies(on: node.prerequisites) }

  var ownFacts: [FactQuery] {
    let arguments = ComponentArguments(node).unknown.map { FactQuery($0, on: node.host) }
    let certificate = CertificateName(node).map { FactQuery($0.validity, on: node.host) }
    return NodeSettings.facts(of: node) + [arguments, certificate].compactMap(\.self)
  }

  func outcome(
    _ corrections: Corrections, _ facts: inout FactReader
  ) throws(Diagnostic) -> PartOutcome {
    let installed = try facts.read(InstalledConfig.fact, on: node.host)
    let unit = try facts.read(InstalledUnit.fact(node.role), on: node.host)
    let machine = try facts.read(MachineFacts.fact, on: node.host)
    let effective = EffectiveSettings(installed, unit, node.role)
    let fingerprints = facts.fingerprints
    let arguments = ComponentArguments(node)
    var unknown: [String: String] = [:]
    if let fact = arguments.unknown { unknown = try facts.read(fact, on: node.host) }
    return try node.compareInCluster(&facts) { [unknown] (facts, context) throws(Diagnostic) in
      let settings = try NodeSettings(self.node, context.membership.joinConfig, &facts)
      let wanted = settings.settings(corrections)
      let has = installed.text.map { K3sConfigReader.read($0) } ?? K3sSettings()
      if context.membership.isMember {
        guard let effective else {
          return PartOutcome(.refused(self.unreadable(isDropIn: has != nil)))
        }
        // Flags that cluster.yaml lacks stay in effect until the migration.
        let kept = corrections == .postponed ? effective.command.flags : K3sSettings()
        let after = effective.migrated(to: kept.overlaid(by: wanted)).all
        let frozen = try ImmutableKeys(self.node, machine, context)
          .changed(from: effective.all, to: after, fingerprints)
        if let refusal = frozen ?? arguments.needsStages(from: effective.replaceable) {
          return PartOutcome(.refused(refusal))
        }
      }
      // The user has not asked for corrections, so config.yaml.d may override them.
      let declared = settings.settings(.postponed)
      if let refusal = try effective?.overriddenChange(to: declared, on: self.node, fingerprints) {
        return PartOutcome(.refused(refusal))
      }
      let comparison = K3sConfigComparison(
        node: self.node, context: context, fingerprints: fingerprints)
      let agrees =
        try has.map { has throws(Diagnostic) in
          try comparison.agree(has, wanted)
        } ?? false
      let mayReinitialize = agrees && comparison.mayReinitialize(has, wanted)
      var fields = self.fields(installed, wanted, differs: !agrees || mayReinitialize)
      if !agrees, comparison.updatesJoinAddress(has, wanted) { fields.append(Self.joinAddressNote) }
      var postponed: Diagnostic?
      if corrections == .postponed {
        postponed =
          try CertificateName(self.node)?.warning(settings, &facts)
          ?? settings.kubeconfigModeWarning
      }
      guard !fields.isEmpty else {
        return PartOutcome(.unchanged(reason: "already up to date", warning: postponed))
      }
      let need = try self.need(has, wanted, agrees: agrees, comparison)
      var reason = self.reason(installed, need)
      if need == .other, unit.isAdopted, context.membership.isMember, let effective {
        let keys = try effective.changedKeys(for: declared, fingerprints)
        if corrections == .postponed, keys.isEmpty, effective.canRejoin(as: self.node.role) {
          return PartOutcome(
            .unchanged(reason: "k3s already has these settings", warning: postponed))
        }
        // The diff of the file also has the settings that only move into it.
        if !effective.isMigrated {
          reason =
            "the node's settings move into the config file; "
            + (keys.isEmpty ? "no value changes" : "changed: \(keys.joined(separator: ", "))")
        }
      }
      // The installed binary does not have the flags of another version.
      let unknownFlags = context.release == nil ? arguments.warning(unknown) : nil
      var warnings = [postponed, unknownFlags].compactMap(\.self)
      if context.membership.isMember, let effective {
        warnings += arguments.warnings(from: effective.replaceable)
      }
      let change = { self.change($0, installed, fields, need, reason, warnings) }
      switch need {
      case .other:
        let file = Self.file(wanted)
        return self.replace([file], context) { change([file.instruction($0)]) }
      case .joinConfig, .readOnceKeys:
        return PartOutcome(.change(change(Self.writeWithoutRestart(wanted))))
      case .mode: return PartOutcome(.change(change([restrictToRoot(K3sPaths.config)])))
      }
    }
  }

  private static let joinAddressNote = FieldChange(
    "server", note: "the old address is of this cluster, so it is updated only with other changes")

  private func need(
    _ has: K3sSettings?, _ wanted: K3sSettings, agrees: Bool, _ comparison: K3sConfigComparison
  ) throws(Diagnostic) -> Need {
    if agrees { return comparison.mayReinitialize(has, wanted) ? .joinConfig : .mode }
    let context = comparison.context
    // A file that awaits a restart must stay newer than the process.
    guard let has, context.membership.isMember, !context.state.newerFiles.contains(K3sPaths.config),
      try comparison.agree(has.without(readOnce), wanted.without(readOnce))
    else { return .other }
    return .readOnceKeys
  }

  private func fields(
    _ installed: InstalledConfig, _ wanted: K3sSettings, differs: Bool
  ) -> [FieldChange] {
    let shown = wanted.rendered.shown
    guard let text = installed.text else {
      return [FieldChange(K3sPaths.config, diff: unifiedDiff(from: "", to: shown))]
    }
    var fields: [FieldChange] = []
    if differs {
      fields.append(
        FieldChange(
          K3sPaths.config, diff: unifiedDiff(from: InstalledConfig.displayText(text), to: shown)))
    }
    if installed.mode != "600 root" {
      fields.append(FieldChange("mode", before: installed.mode, after: "600 root"))
    }
    return fields
  }

  private func change(
    _ instructions: [Instruction], _ installed: InstalledConfig, _ fields: [FieldChange],
    _ need: Need, _ reason: String, _ warnings: [Diagnostic]
  ) -> ResourceChange {
    let overlaid =
      installed.overlays.isEmpty
      ? "" : "; overridden by config.yaml.d: \(installed.overlays.joined(separator: ", "))"
    return ResourceChange(
      installed.text == nil ? .create : .update, fields: fields,
      reason: reason + overlaid, warnings: warnings, needsRestart: need == .other,
      steps: [step("write", "write the k3s config on \(node.host)", on: node.host, instructions)])
  }

  /// The keys that k3s reads only when a node joins: labels and taints, which `K3sLabelsAndTaints` updates on a running
  /// node, and an agent's join address, since a running agent knows all servers.
  private var readOnce: Set<String> {
    let keys: Set<String> = ["node-label", "node-taint"]
    return node.role == .agent ? keys.union(["server"]) : keys
  }

  /// The part of the file that differs.
  private enum Need {
    case other
    /// Only `cluster-init` and `server`, which a running member ignores.
    case joinConfig
    /// Only the keys of `readOnce`, which a running member also ignores.
    case readOnceKeys
    case mode
  }

  private func reason(_ installed: InstalledConfig, _ need: Need) -> String {
    switch need {
    case .other: installed.text == nil ? "config file does not exist" : "config file differs"
    case .joinConfig:
      "cluster-init would make this server start a second cluster if it lost its data"
    case .readOnceKeys: "only join-time settings differ, so no restart is needed"
    case .mode: "file mode differs"
    }
  }

  private static func file(_ settings: K3sSettings) -> StartupFile {
    .text(FileWrite(path: K3sPaths.config, content: settings.rendered, mode: "0600"))
  }

  /// Writes the config with the binary's modification time, so that no restart appears to be pending.
  static func writeWithoutRestart(_ settings: K3sSettings) -> [Instruction] {
    [
      file(settings).instruction(.inPlace),
      .run(script: "touch -r \(K3sPaths.binary) \(K3sPaths.config)"),
    ]
  }

  private func unreadable(isDropIn: Bool) -> Diagnostic {
    Diagnostic(
      "\(isDropIn ? "a file in \(K3sPaths.configDirectory)" : K3sPaths.config) on \(node.host) uses unsupported YAML syntax",
      reason: "only keys with scalar or list values can be compared",
      remedy: "rewrite the file with plain keys and lists, then run apply again",
      at: node.place)
  }
}

/// Compares two sets of settings for a node; secrets are compared by fingerprint.
struct K3sConfigComparison {
  let node: K3sNode
  let context: NodeContext
  let fingerprints: any Fingerprinter

  /// Returns whether the settings are equivalent; k3s ignores `cluster-init` and `server` on a server with data, so
  /// they are not compared there until the file is written for another reason.
  func agree(_ has: K3sSettings, _ wanted: K3sSettings) throws(Diagnostic) -> Bool {
    var has = has
    var wanted = wanted
    if node.role == .server, context.membership.isMember {
      has = has.without(["cluster-init", "server"])
      wanted = wanted.without(["cluster-init", "server"])
    } else if isClusterAddress(has["server"]), wanted["server"] != nil {
      has["server"] = wanted["server"]
    }
    guard Set(has.values.keys) == Set(wanted.values.keys) else { return false }
    for (key, value) in wanted.values {
      guard let other = has[key], try fingerprints.areSame(other.words, value.words) else {
        return false
      }
    }
    return true
  }

  /// Returns whether a member's file would let it initialize a new cluster although it has peers.
  func mayReinitialize(_ has: K3sSettings?, _ wanted: K3sSettings) -> Bool {
    guard node.role == .server, context.membership.isMember, wanted["server"] != nil else {
      return false
    }
    return has?["cluster-init"]?.texts == ["true"]
  }

  /// Returns whether an agent's file gets another join address, although its current one would not cause a change.
  func updatesJoinAddress(_ has: K3sSettings?, _ wanted: K3sSettings) -> Bool {
    guard node.role == .agent, let current = has?["server"], let new = wanted["server"] else {
      return false
    }
    return current.texts != new.texts && isClusterAddress(current)
  }

  /// Returns whether the address belongs to the cluster; a joining node needs one that responds.
  ///
  /// Rewriting every agent's config because one server is temporarily down would restart them all needlessly.
  private func isClusterAddress(_ value: K3sConfigValue?) -> Bool {
    guard var url = value?.texts.first else { return false }
    if url.hasSuffix("/") { url.removeLast() }
    let cluster = node.cluster
    let state = context.clusterState
    let needsOne = !context.membership.isMember && !state.runningServers.isEmpty
    let servers = (needsOne ? state.runningServers : cluster.servers)
      .filter { $0.host != node.host }.map(cluster.url)
    return url == cluster.endpointURL && (!needsOne || state.endpointServes)
      || servers.contains(url)
  }

}
