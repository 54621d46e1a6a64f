package import HelixModel
package import HelixPlan
package import HelixSpec

/// The state of a systemd unit, now and at boot (`ansible.builtin.systemd`, `service`).
package struct ServiceResource: TaskResource {
  package static let module = ModuleSpec(
    names: [
      "ansible.builtin.systemd_service", "ansible.builtin.systemd", "systemd_service", "systemd",
      "ansible.builtin.service", "service",
    ],
    parameters: [
      .init("name", aliases: ["service", "unit"]),
      .init("state", choices: ["started", "stopped", "restarted", "reloaded"]),
      .init("enabled", .bool),
      .init("masked", .bool),
      .init("daemon_reload", .bool, aliases: ["daemon-reload"]),
    ],
    remark: """
      Not supported for `k3s` and `k3s-agent`: a task runs on all its hosts at once and would stop every etcd member. \
      Units that can break SSH access have [lockout protection](../guides/rolling-restarts.md#lockout-protection)
      """)

  package let address: ResourceAddress
  package let location: SourceLocation?
  private let host: HostName
  private let unit: String
  private let mustRun: Bool?
  private let mustBeEnabled: Bool?
  private let mustBeMasked: Bool?
  private let reloads: Bool
  /// How the unit loads changed files; nil if the task neither restarts nor reloads it.
  private let refresh: UnitRefresh?
  /// Files that earlier tasks of the play write.
  private let files: [String]

  package init(_ call: TaskCall) throws(Diagnostics) {
    let arguments = Arguments(call)
    host = call.host
    let name = try arguments.required("name")
    unit = Self.unit(name)
    mustRun = arguments.text("state").map { $0 != "stopped" }
    refresh =
      switch arguments.text("state") {
      case "restarted": .restart
      case "reloaded": .reload
      default: nil
      }
    files = call.earlier.filter { $0.kind == "file" }.map(\.name)
    mustBeEnabled = arguments.bool("enabled")
    mustBeMasked = arguments.bool("masked")
    reloads = arguments.bool("daemon_reload") ?? false
    address = ResourceAddress(host: host, kind: "service", name: Self.shortName(unit))
    location = call.location
    guard isPlain(name, and: ":-_.\\@"), name.first != "-" else {
      // systemctl escapes other characters, and converts a path to a mount or device unit.
      throw arguments.error(
        in: "name", "invalid unit name \"\(name)\"",
        delegation: name.first == "-" ? .never : .always)
    }
    guard !unit.contains("@.") else {
      throw arguments.error(
        in: "name", "\(unit) is a template",
        reason: "systemd reports the state only of a template's instances",
        remedy: "add the instance name after the @", delegation: .always)
    }
    guard !Self.runsK3s(unit) else {
      throw Diagnostics(Self.managedByRoleError(unit, at: .source(arguments.location(of: "name"))))
    }
    guard refresh == nil || !call.earlier.isEmpty else {
      throw arguments.error(
        in: "state", "no earlier task changes a file or package that \(unit) could use",
        reason:
          "helix-infra restarts or reloads a service only when files or packages have"
          + " changed, not on every run",
        remedy:
          "set state: started, or move the tasks that change its files earlier in the same play",
        delegation: .always)
    }
    guard mustBeMasked != true || (mustRun != true && mustBeEnabled != true) else {
      throw arguments.error(
        in: "masked", "\(unit) cannot be both masked and running",
        reason: "systemd cannot start a masked unit",
        remedy: "remove masked, or stop and disable the unit",
        // Ansible accepts it if the unit is already running.
        delegation: mustBeEnabled == true ? .never : .always)
    }
  }

  /// Whether the task acts on files that have changed.
  static func refreshes(_ call: TaskCall) -> Bool {
    module.names.contains(call.module)
      && (["restarted", "reloaded"].contains(call.arguments["state"]?.text)
        || Arguments(call).bool("daemon_reload") == true)
  }

  private static func runsK3s(_ unit: String) -> Bool {
    // timothystewart6/k3s-ansible runs agents in k3s-node.service.
    (K3sNodeRole.allCases.map(\.service) + ["k3s-node"]).contains { unit == "\($0).service" }
  }

  /// Returns the error for a task on a k3s unit: tasks ignore quorum, and would stop all servers at once.
  private static func managedByRoleError(_ unit: String, at location: Diagnostic.Place)
    -> Diagnostic
  {
    Diagnostic(
      "\(unit) cannot be started or stopped by a task",
      reason:
        "a task runs on all its hosts at once, so it could stop every etcd member or every agent",
      remedy:
        "remove the task and use the role \(RoleSpec.k3s.name), which enables and starts k3s"
        + " and restarts one server at a time", at: location
    ).delegated()
  }

  /// Appends `.service` to a name without a unit type suffix, as systemctl does.
  private static func unit(_ name: String) -> String {
    let unitTypes: Set<Substring> = [
      "automount", "device", "mount", "path", "scope", "service", "slice", "socket", "swap",
      "target", "timer",
    ]
    guard let dot = name.lastIndex(of: "."), unitTypes.contains(name[name.index(after: dot)...])
    else { return "\(name).service" }
    return name
  }

  private static func shortName(_ unit: String) -> String {
    unit.hasSuffix(".service") ? String(unit.dropLast(".service".count)) : unit
  }

  private var fact: Fact<UnitState> { UnitState.fact(of: unit, checksDefinition: reloads) }

  /// The files that were modified after the unit last loaded them; nil if the task ignores files.
  private var newerFiles: Fact<[String]>? {
    files.isEmpty ? nil : refresh?.newerFiles(among: files, of: unit)
  }

  /// The files that control access to the host, if the unit also does.
  package var dependencies: [Dependency] {
    guard ConnectionGuard.covers(unit: unit) else { return [] }
    return Dependency.on(
      files.filter { ConnectionGuard.covers(file: $0) }
        .map { ResourceAddress(host: host, kind: "file", name: $0) })
  }

  package var requiredFacts: [FactQuery] {
    [FactQuery(fact, on: host)] + (newerFiles.map { [FactQuery($0, on: host)] } ?? [])
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let seen = try facts.read(fact, on: host)
    guard !Self.runsK3s(seen.id) else {
      return .refused(Self.managedByRoleError(seen.id, at: .resource(address)))
    }
    if let masked = maskError(seen) { return .refused(masked) }
    let provider = seen.isMissing ? facts.provider(ofUnit: unit, on: host) : nil
    guard !seen.isMissing || provider != nil || (mustRun == nil && mustBeEnabled == nil) else {
      return .refused(missing)
    }
    let changedUnits = reloads ? facts.newUnitFile(on: host) : nil
    let staleFile = try staleFile(seen, &facts)
    let stale = seen.isActive ? staleFile : nil
    let unmet = settings(of: seen, isStale: staleFile != nil, facts).filter(\.isUnmet)
    let reload = reloads && (seen.isOutdated || changedUnits != nil)
    guard reload || stale != nil || !unmet.isEmpty else {
      return .unchanged(reason: unchangedReason(with: seen))
    }
    var fields = reload ? [FieldChange("definition", before: "outdated", after: "reloaded")] : []
    fields += unmet.map(\.field)
    if let refresh, let stale {
      fields.append(FieldChange("\(refresh.rawValue)ed for", after: stale))
    }
    let script = script(for: seen, unmet, refreshes: stale != nil)
    let title = "update \(target(seen))"
    var change = ResourceChange(
      .update, fields: fields,
      reason: seen.isMissing
        ? "unit does not exist yet; \(provider?.onHost ?? "an earlier task") may install it"
        : "unit is not in the desired state",
      disruption: disruption(seen, isRefreshed: stale != nil),
      steps: [step("set", title, on: host, [.run(titled: title, script)])])
    if ConnectionGuard.covers(unit: seen.isMissing ? unit : seen.id),
      stale != nil || !unmet.isEmpty
    {
      protect(&change, seen, title, script)
    }
    return .change(change)
  }

  /// Makes the host roll the change back if it locks users out.
  private func protect(
    _ change: inout ResourceChange, _ seen: UnitState, _ title: String, _ script: String
  ) {
    let before =
      seen.isMissing
      ? ["disable --now"]
      : [
        seen.isMasked ? nil : "unmask",
        isEnabled(seen) ? "enable" : seen.canBeEnabled ? "disable" : nil,
        seen.isActive ? "restart" : "stop", seen.isMasked ? "mask" : nil,
      ].compactMap(\.self)
    change.steps = [
      step(
        "set", "\(title) and verify SSH access", on: host,
        ConnectionGuard.guarding(
          script, on: host, title: title, files: files,
          rollback: .unit(target(seen), commands: before)))
    ]
    change.rollout = ConnectionGuard.rollout
  }

  /// Returns the name to pass to systemctl.
  ///
  /// An alias is masked by its own name, because masking ctrl-alt-del.target must not mask reboot.target.
  private func target(_ seen: UnitState) -> String {
    seen.isMissing || mustBeMasked == true ? unit : seen.id
  }

  /// Returns the error for a task that must start or enable a unit that stays masked.
  private func maskError(_ seen: UnitState) -> Diagnostic? {
    let starts = mustRun == true && (!seen.isActive || refresh != nil)
    guard seen.isMaskedUntilReboot || seen.isMasked && mustBeMasked != false,
      starts || mustBeEnabled == true
    else { return nil }
    return Diagnostic(
      "\(seen.id) is masked", reason: "systemd cannot start a masked unit",
      remedy: seen.isMaskedUntilReboot
        ? "unmask it: "
          + FixCommand.asRoot("systemctl unmask --runtime \(shellQuoted(seen.id))", on: host)
        : "add masked: false to the task, or remove the task", at: .resource(address))
  }

  private var missing: Diagnostic {
    Diagnostic(
      "unit \(unit) does not exist on \(host)",
      reason:
        "no earlier task in this run installs a package or writes a unit file that could provide it",
      remedy: "correct the name; list the units with: "
        + FixCommand.asRoot("systemctl list-unit-files", on: host),
      at: location.map { .source($0) } ?? .resource(address))
  }

  /// Returns a changed file or new package that the running unit will not have loaded when this task runs.
  private func staleFile(_ seen: UnitState, _ facts: inout FactReader) throws(Diagnostic) -> String?
  {
    guard refresh != nil, seen.isActive || seen.hasCompleted else { return nil }
    var newer: [String] = []
    if let newerFiles { newer = try facts.read(newerFiles, on: host) }
    let changed = files.filter {
      facts.changing(ResourceAddress(host: host, kind: "file", name: $0)) != nil
        || newer.contains($0)
    }
    // Prefer a path that contains the unit's name, because the unit most likely reads it.
    return changed.last { $0.contains("/\(Self.shortName(seen.id))") } ?? changed.last
      ?? facts.newPackage(on: host)?.onHost
  }

  private func disruption(_ seen: UnitState, isRefreshed: Bool) -> String? {
    if mustRun == false, seen.isActive { return "stops \(seen.id) on \(host)" }
    return isRefreshed && refresh == .restart ? "restarts \(seen.id) on \(host)" : nil
  }

  private func script(for seen: UnitState, _ unmet: [UnitSetting], refreshes: Bool) -> String {
    // A package starts its services on installation, before later tasks write their configuration.
    let refreshVerb = refresh == .restart ? "restart" : "reload-or-restart"
    let startVerb = seen.isMissing && refresh != nil ? refreshVerb : "start"
    var verbs = unmet.map { $0.verb == "start" ? startVerb : $0.verb }
    if refreshes, let refresh { verbs.append(refresh.rawValue) }
    let starts = mustRun == true && (refreshes || unmet.contains { $0.verb == "start" })
    return renderScript(
      PackageResources.service_state_sh,
      [
        "unit": target(seen), "verbs": verbs.joined(separator: " "),
        "reloads_systemd": reloads, "is_new": seen.isMissing && mustBeMasked != true,
        "checks_start": starts, "stamp": UnitState.stamp(of: unit),
      ])
  }

  /// Returns the settings in the order they are applied: a masked unit can be neither enabled nor started.
  private func settings(of seen: UnitState, isStale: Bool, _ facts: FactReader) -> [UnitSetting] {
    let changedFiles = facts.changing("file", on: host).map(\.resource.address.name)
    // Ansible runs a oneshot unit every time; here, it runs again if anything may have changed its result.
    let isComplete =
      mustRun == true && seen.hasCompleted && !isStale && changedFiles.isEmpty
      && facts.newPackage(on: host) == nil
    // A mask hides whether the unit is enabled.
    let isHidden = seen.isMasked && mustBeMasked == false && mustBeEnabled == false
    // A new unit file may add an [Install] section.
    let isEffective =
      mustBeEnabled != true || seen.canBeEnabled
      || changedFiles.contains { $0.hasSuffix("/\(seen.id)") }
    return [
      UnitSetting(
        "masked", wanted: mustBeMasked, current: seen.isMasked, words: ("unmasked", "masked"),
        verbs: ("unmask", "mask")),
      UnitSetting(
        "at boot", wanted: isEffective ? mustBeEnabled : nil,
        current: seen.isMissing || isHidden ? nil : isEnabled(seen), words: ("disabled", "enabled"),
        verbs: ("disable", "enable")),
      UnitSetting(
        "state", wanted: mustRun, current: seen.isMissing ? nil : seen.isActive || isComplete,
        words: ("stopped", "running"), verbs: ("stop", "start")),
    ]
  }

  /// An indirect unit with links must be disabled, but may still lack some of the links that enabling creates.
  private func isEnabled(_ seen: UnitState) -> Bool {
    seen.isEnabled || mustBeEnabled == false && seen.hasIndirectLinks
  }

  private func unchangedReason(with seen: UnitState) -> String {
    if mustRun == true, seen.hasCompleted { return "the oneshot unit has already run" }
    return mustBeEnabled == nil || seen.canBeEnabled
      ? "already in the desired state"
      : "already in the desired state; the unit is \(seen.file), so other units start it"
  }
}
