import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The k3s config file, compared by its settings rather than by its text.
struct K3sConfig: CorrectableResource {
  static let kind = K3sResourceType.config
  let node: K3sNode

  var dependencies: [Dependency] { dependencies(on: node.prerequisites) }

  var ownFacts: [FactQuery] {
    let arguments = ComponentArguments(node).unknownFlagsFact.map { FactQuery($0, on: node.host) }
    let certificate = CertificateNameCheck(node)?.query
    let agentToken = ImmutableKeys.agentTokenFileFact(of: node).map { FactQuery($0, on: node.host) }
    return NodeSettings.facts(of: node) + [arguments, certificate, agentToken].compactMap(\.self)
      + FlannelNetwork.facts(of: node.cluster)
  }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    ImmutableKeys.unusedDatastoreFact(of: node, &facts).map { [FactQuery($0, on: node.host)] } ?? []
  }

  /// The inputs of one comparison.
  private struct Inputs {
    let corrections: Corrections
    let installedConfig: InstalledConfig
    let unit: InstalledUnit
    /// The settings in effect on the host, or nil if its files cannot be parsed.
    let effectiveSettings: EffectiveSettings?
    let settings: NodeSettings
    /// The settings to write.
    let desiredSettings: K3sSettings
    /// The settings that the user requested, without automatic corrections.
    let declaredSettings: K3sSettings
    let misimportedSettings: MisimportedSettings
    let access: ConfigAccess
    let comparison: K3sConfigComparison

    var context: NodeContext { comparison.context }
    var fingerprints: any Fingerprinter { comparison.fingerprints }

    /// Whether config.yaml is still the file of the tool that installed the node.
    var hasOriginalConfig: Bool {
      unit.isAdopted && installedConfig.exists && effectiveSettings?.isMigrated != true
    }
  }

  /// The settings of an adopted node, and the keys whose values the inventory changes.
  private struct AdoptedSettings {
    let effectiveSettings: EffectiveSettings
    let changedKeys: [String]
  }

  /// The part of the file that differs.
  private enum Difference {
    /// Settings that require a restart differ.
    case settings
    /// Only `cluster-init` or `server` differs; a running node ignores both.
    case joinConfig
    /// Only keys in `startupOnlyKeys` differ; a running node ignores them.
    case startupOnly
    /// A secret value lacks its marker comment.
    case secretMark
    case mode
  }

  func outcome(
    _ corrections: Corrections, _ facts: inout FactReader
  ) throws(Diagnostic) -> PartOutcome {
    let installed = try facts.read(InstalledConfig.fact, on: node.host)
    let unit = try facts.read(InstalledUnit.fact(node.role), on: node.host)
    return try node.compareInCluster(&facts) { (facts, context) throws(Diagnostic) in
      try self.outcome(self.makeInputs(corrections, installed, unit, context, &facts), &facts)
    }
  }

  private func outcome(_ inputs: Inputs, _ facts: inout FactReader) throws(Diagnostic)
    -> PartOutcome
  {
    if let refusal = try refusal(inputs, &facts) { return PartOutcome(.refused(refusal)) }
    let postponed = try postponedCorrectionWarning(inputs, &facts)
    let warning =
      inputs.effectiveSettings?.unsplitLabelWarning(on: node) ?? postponed
      ?? inputs.settings.flannelWarning
    guard let difference = try difference(inputs) else {
      return PartOutcome(
        .unchanged(reason: "already up to date", warning: warning ?? inputs.access.warning))
    }
    let adopted = difference == .settings ? try adoptedSettings(inputs) : nil
    if let adopted, let outcome = outcomeWithoutMigration(adopted, inputs, warning: warning) {
      return PartOutcome(outcome)
    }
    let split: Diagnostic? =
      difference == .startupOnly ? inputs.installedConfig.splitLabelWarning(on: node) : nil
    return try change(
      inputs, difference, reason: changeReason(inputs.installedConfig, difference, adopted),
      fields: fieldChanges(inputs, difference),
      warnings: [postponed, split].compactMap(\.self) + warnings(inputs, &facts))
  }

  private func makeInputs(
    _ corrections: Corrections, _ installed: InstalledConfig, _ unit: InstalledUnit,
    _ context: NodeContext, _ facts: inout FactReader
  ) throws(Diagnostic) -> Inputs {
    let settings = try NodeSettings(node, context.membership.joinConfig, &facts)
    let declared = settings.settings(.postponed)
    let wanted = corrections == .postponed ? declared : settings.settings(corrections)
    return Inputs(
      corrections: corrections, installedConfig: installed, unit: unit,
      effectiveSettings: EffectiveSettings(installed, unit, node.role), settings: settings,
      desiredSettings: wanted, declaredSettings: declared,
      misimportedSettings: try MisimportedSettings(
        node, installed, unit, declared: declared, facts.fingerprints),
      access: ConfigAccess(node, installed, unit, wanted: wanted),
      comparison: K3sConfigComparison(
        node: node, context: context, fingerprints: facts.fingerprints))
  }

  private func refusal(_ inputs: Inputs, _ facts: inout FactReader) throws(Diagnostic)
    -> Diagnostic?
  {
    if let invalid = invalidAddressError(inputs) { return invalid }
    if inputs.context.membership.isMember || node.isRejoining(facts) {
      guard let effective = inputs.effectiveSettings else {
        return inputs.installedConfig.parseError(on: node.host, at: node.place)
      }
      // Until the unit is migrated, its flags stay in effect even if cluster.yaml omits them.
      let kept = inputs.corrections == .postponed ? effective.command.flags : K3sSettings()
      let after = effective.migrated(to: kept.overlaid(by: inputs.desiredSettings)).all
      let ignored = inputs.corrections == .postponed ? inputs.misimportedSettings.keys : []
      let immutable = try ImmutableKeys(
        node, inputs.context.state, inputs.context.clusterState, &facts
      )
      .changeRefusal(
        from: effective.all.without(ignored), to: after.without(ignored), inputs.fingerprints)
      let current = try inputs.fingerprints.resolve(
        effective.replaceableSettings, against: inputs.desiredSettings)
      let staged = try ComponentArguments(node).unsafeRollingChangeError(
        from: current, inputs.fingerprints)
      if let refusal = immutable ?? staged { return refusal }
    }
    return try inputs.effectiveSettings?.dropInOverrideRefusal(
      to: inputs.declaredSettings.without(inputs.misimportedSettings.keys), on: node,
      inputs.fingerprints)
  }

  /// Returns an error if the node would get a new address that is not an IP address.
  ///
  /// k3s exits on such a value (pkg/util/net.go, `ParseStringSliceToIPs`).
  private func invalidAddressError(_ inputs: Inputs) -> Diagnostic? {
    for key in ["node-ip", "node-external-ip"] {
      let installed: [String] = inputs.installedConfig.settings?[key]?.items ?? []
      let wanted: [String] = inputs.desiredSettings[key]?.items ?? []
      guard let name = wanted.first(where: { !isIPAddress($0) && !installed.contains($0) }) else {
        continue
      }
      return Diagnostic(
        "cannot set \(key) of \(node.host) to \"\(name)\"",
        reason: "k3s does not resolve names in this setting, and would fail to start",
        remedy: "use the host's IP address, or remove the key", at: node.place)
    }
    return nil
  }

  /// Returns a warning if an automatic correction is postponed until the next restart.
  private func postponedCorrectionWarning(_ inputs: Inputs, _ facts: inout FactReader)
    throws(Diagnostic)
    -> Diagnostic?
  {
    guard inputs.corrections == .postponed else { return nil }
    return try CertificateNameCheck(node)?.warning(inputs.settings, &facts)
      ?? inputs.settings.kubeconfigModeWarning ?? inputs.misimportedSettings.warning
  }

  /// Returns the settings of a cluster member installed by another tool, or nil for any other node.
  private func adoptedSettings(_ inputs: Inputs) throws(Diagnostic) -> AdoptedSettings? {
    guard inputs.unit.isAdopted, inputs.context.membership.isMember,
      let effective = inputs.effectiveSettings
    else { return nil }
    let keys = try effective.changedKeys(
      for: inputs.declaredSettings, in: node.cluster.version.value, inputs.fingerprints)
    return AdoptedSettings(effectiveSettings: effective, changedKeys: keys)
  }

  /// Lets an adopted node keep its existing files if its settings already match.
  ///
  /// Returns nil if the files must be rewritten.
  private func outcomeWithoutMigration(
    _ adopted: AdoptedSettings, _ inputs: Inputs, warning: Diagnostic?
  ) -> ComparisonOutcome? {
    guard inputs.corrections == .postponed,
      inputs.misimportedSettings.keys.isSuperset(of: adopted.changedKeys),
      adopted.effectiveSettings.canRejoin(as: node.role)
    else { return nil }
    let missing = MissingJoinAddress(
      node, inputs.context.state, adopted.effectiveSettings, wanted: inputs.desiredSettings)
    return missing?.outcome(of: self, inputs.installedConfig)
      ?? .unchanged(reason: "k3s already has these settings", warning: warning)
  }

  private func change(
    _ inputs: Inputs, _ difference: Difference, reason: String, fields: [FieldChange],
    warnings: [Diagnostic]
  ) throws(Diagnostic) -> PartOutcome {
    let equivalents = try equivalentContents(inputs)
    func change(_ placement: StartupFile.Placement) -> ResourceChange {
      let keepsCopy = placement == .inPlace && difference == .settings && inputs.hasOriginalConfig
      let backup = keepsCopy ? [OriginalConfig.backup] : []
      var change = ResourceChange(
        inputs.installedConfig.exists ? .update : .create,
        fields: fields + (keepsCopy ? [OriginalConfig.field] : []), reason: reason,
        warnings: warnings,
        needsRestart: difference == .settings,
        steps: [writeStep(backup + writeInstructions(inputs, difference, placement))])
      change.equivalentContents = equivalents
      return change
    }
    guard difference == .settings else { return PartOutcome(.change(change(.inPlace))) }
    return replace([inputs.access.file(inputs.desiredSettings)], inputs.context, change: change)
  }

  func undeclared(_ facts: inout FactReader) -> [ResourceAddress: String] {
    let declared: [String] = node.cluster.files(of: node.role).map(\.path)
    let paths: [String] =
      facts.observation.value(of: InstalledConfig.fact, on: node.host)?.dropInPaths ?? []
    let addresses = paths.filter { !declared.contains($0) }.map {
      ResourceAddress(host: node.host, kind: "file", name: $0)
    }
    return Dictionary(addresses.map { ($0, "k3s reads this drop-in, which is not declared") }) {
      first, _ in first
    }
  }

  /// The contents that an earlier run may have written for the same inventory.
  ///
  /// They differ in the join settings and in the automatic corrections. Nil if the installed file differs only in
  /// those, so that a correction is never attributed to the host.
  private func equivalentContents(_ inputs: Inputs) throws(Diagnostic)
    -> (@Sendable () -> [TemplateText])?
  {
    if let installed = inputs.installedConfig.settings,
      try inputs.comparison.areEquivalent(installed, inputs.declaredSettings)
    {
      return nil
    }
    let variants: [K3sSettings] = [inputs.declaredSettings, inputs.desiredSettings]
    return { [cluster = node.cluster, access = inputs.access] in
      let urls: [String] =
        cluster.servers.flatMap(cluster.urls) + [cluster.endpointURL].compactMap(\.self)
      let joins: [(key: String, value: String)] =
        [("cluster-init", "true")] + urls.map { ("server", $0) }
      return variants.uniqued().flatMap { (variant: K3sSettings) -> [TemplateText] in
        joins.map { key, value in
          var settings: K3sSettings = variant.without(["cluster-init", "server"])
          settings[key] = .text(value)
          return access.content(settings)
        } + [access.content(variant)]
      }
    }
  }

  private func difference(_ inputs: Inputs) throws(Diagnostic) -> Difference? {
    let (comparison, wanted) = (inputs.comparison, inputs.desiredSettings)
    guard let current = inputs.installedConfig.settings, let access = inputs.installedConfig.access
    else {
      return .settings
    }
    if try comparison.areEquivalent(current, wanted) {
      if comparison.mayReinitialize(current, wanted) { return .joinConfig }
      if try comparison.hasUnmarkedSecret(inputs.installedConfig, wanted) { return .secretMark }
      return inputs.access.matches(access) ? nil : .mode
    }
    guard inputs.context.membership.isMember,
      !inputs.context.state.filesChangedSinceStart.contains(K3sPaths.config),
      try comparison.areEquivalent(
        current.without(startupOnlyKeys(inputs.context)),
        wanted.without(startupOnlyKeys(inputs.context)))
    else { return .settings }
    return .startupOnly
  }

  /// The keys that can change without a restart.
  ///
  /// `K3sLabelsAndTaints` updates labels and taints through the API. A connected agent already knows all servers, so
  /// it does not need its join address. Any other agent keeps trying the address that it started with.
  private func startupOnlyKeys(_ context: NodeContext) -> Set<String> {
    let keys: Set<String> = ["node-label", "node-taint"]
    guard node.role == .agent else { return keys }
    let live: LiveNode? = context.clusterState.nodes[node.name]
    let isConnecting: Bool =
      context.state.unit(.agent).isStarting
      ? live.map(node.cluster.mayAwaitAddOn) != true
      : !context.clusterState.runningServers.isEmpty && live?.isReporting != true
    return isConnecting ? keys : keys.union(["server"])
  }

  private func changeReason(
    _ installed: InstalledConfig, _ difference: Difference, _ adopted: AdoptedSettings?
  ) -> String {
    var text = changeReason(installed, difference)
    // List the keys whose values change, because the diff also shows settings that are merely moved into the file.
    if let adopted, !adopted.effectiveSettings.isMigrated {
      let keys = adopted.changedKeys.joined(separator: ", ")
      text =
        "the node's settings move into the config file; "
        + (keys.isEmpty ? "no value changes" : "changed: \(keys)")
    }
    guard !installed.dropInSummaries.isEmpty else { return text }
    return
      "\(text); overridden by config.yaml.d: \(installed.dropInSummaries.joined(separator: ", "))"
  }

  private func changeReason(_ installed: InstalledConfig, _ difference: Difference) -> String {
    switch difference {
    case .settings: installed.exists ? "config file differs" : "config file does not exist"
    case .joinConfig where installed.settings?["cluster-init"] == nil: MissingJoinAddress.reason
    case .joinConfig:
      "cluster-init would make this server start a second cluster if it lost its data"
    case .startupOnly: "only labels, taints or the join address differ, so no restart is needed"
    case .secretMark: "a value is now a secret, and is marked as one; no restart is needed"
    case .mode: "file mode differs"
    }
  }

  private func fieldChanges(_ inputs: Inputs, _ difference: Difference) throws(Diagnostic)
    -> [FieldChange]
  {
    var fields: [FieldChange] = []
    let old: RedactedText?
    if let current = inputs.installedConfig.settings {
      old = RedactedText(try inputs.fingerprints.resolve(current, against: inputs.desiredSettings))
    } else {
      old = inputs.installedConfig.redactedFiles[K3sPaths.config]
    }
    let new = RedactedText(inputs.desiredSettings)
    if !onlyRestrictsAccess(inputs, difference), old != new {
      fields.append(FieldChange(K3sPaths.config, from: old, to: new))
    }
    let access = inputs.installedConfig.access
    if !(access.map(inputs.access.matches) ?? inputs.access.isPrivate) {
      fields.append(
        FieldChange("mode", before: access?.description, after: inputs.access.description))
    }
    if !onlyRestrictsAccess(inputs, difference),
      inputs.comparison.updatesJoinAddress(inputs.installedConfig.settings, inputs.desiredSettings)
    {
      fields.append(
        FieldChange(
          "server",
          note: "the old address is of this cluster, so it is updated only with other changes"))
    }
    return fields.isEmpty
      ? [FieldChange(K3sPaths.config, note: "only hidden values are rewritten")] : fields
  }

  private func warnings(_ inputs: Inputs, _ facts: inout FactReader) throws(Diagnostic)
    -> [Diagnostic]
  {
    let arguments = ComponentArguments(node)
    var warnings = [inputs.access.warning, inputs.settings.defaultRouteWarning]
    // Skip the flag check if the version changes. The new version may have flags that the installed binary lacks.
    if inputs.context.versionChange == nil, let fact = arguments.unknownFlagsFact {
      warnings.append(arguments.warning(try facts.read(fact, on: node.host)))
    }
    if inputs.context.membership.isMember,
      let current = inputs.effectiveSettings?.replaceableSettings
    {
      warnings += try arguments.warnings(
        from: inputs.fingerprints.resolve(current, against: inputs.desiredSettings),
        inputs.fingerprints)
    }
    return warnings.compactMap(\.self)
  }

  /// Returns whether the change only restricts the file to root.
  ///
  /// When access is widened, the whole file is rewritten, because its comments may contain a credential.
  private func onlyRestrictsAccess(_ inputs: Inputs, _ difference: Difference) -> Bool {
    difference == .mode && inputs.access.isPrivate
  }

  private func writeInstructions(
    _ inputs: Inputs, _ difference: Difference, _ placement: StartupFile.Placement
  )
    -> [Instruction]
  {
    if onlyRestrictsAccess(inputs, difference) { return [restrictToRoot(K3sPaths.config)] }
    // If a restart is pending, do not backdate the file. It must remain newer than the k3s process.
    let awaitsRestart =
      difference == .settings
      || inputs.context.state.filesChangedSinceStart.contains(K3sPaths.config)
    return inputs.access.write(inputs.desiredSettings, placement)
      + (awaitsRestart ? [] : [Self.backdateInstruction])
  }

  func writeStep(_ instructions: [Instruction]) -> Step {
    step("write", "write the k3s config on \(node.host)", on: node.host, instructions)
  }

  /// Gives the file the binary's modification time, so that no restart appears to be pending.
  private static let backdateInstruction = Instruction.run(
    script: "touch -r \(K3sPaths.binary) \(K3sPaths.config)")

  /// Returns instructions that update config.yaml without causing a restart.
  ///
  /// The current run must already have written the file.
  static func writeWithoutRestart(_ settings: K3sSettings) -> [Instruction] {
    let file = FileWrite(
      path: K3sPaths.config, content: settings.rendered, mode: "0600",
      keeping: [.mode, .owner, .group])
    return [.write(file), backdateInstruction]
  }
}
