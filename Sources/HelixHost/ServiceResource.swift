package import HelixModel
package import HelixPlan
package import HelixSpec

/// A systemd unit that runs or not, now and at boot (`ansible.builtin.systemd`, `service`).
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
      not for `k3s` and `k3s-agent`: a task runs on all its hosts at once, and would stop all etcd voters. \
      A unit that can cut the host off is [guarded](node-by-node.md#hosts-that-lock-us-out)
      """)

  package let address: ResourceAddress
  package let location: SourceLocation?
  private let host: HostName
  private let unit: String
  private let mustRun: Bool?
  private let mustBeEnabled: Bool?
  private let mustBeMasked: Bool?
  private let reloads: Bool
  /// What takes up changed files; nil when the task does not ask for it.
  private let renewal: Renewal?
  /// Files that earlier tasks of the play write.
  private let files: [String]

  private enum Renewal: String {
    case restart, reload

    /// When the unit last took up its files, as systemd calls it.
    var timestamp: String { self == .restart ? "ActiveEnterTimestamp" : "StateChangeTimestamp" }
  }

  package init(_ call: TaskCall) throws(Diagnostics) {
    let arguments = Arguments(call)
    host = call.host
    let name = try arguments.required("name")
    unit = Self.unit(name)
    mustRun = arguments.text("state").map { $0 != "stopped" }
    renewal =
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
      throw arguments.mistake(in: "name", "\"\(name)\" is not a unit's name")
    }
    guard !Self.runsK3s(unit) else {
      throw Diagnostics(Self.leftToRole(unit, at: .source(arguments.location(of: "name"))))
    }
    guard renewal == nil || !call.earlier.isEmpty else {
      throw arguments.mistake(
        in: "state", "no earlier task changes what \(unit) reads",
        reason: "a plan restarts or reloads a service for files and packages that changed, not in"
          + " every run",
        remedy:
          "write state: started, or put the tasks that change its files first, in the same play",
        delegation: .always)
    }
    guard mustBeMasked != true || (mustRun != true && mustBeEnabled != true) else {
      throw arguments.mistake(
        in: "masked", "\(unit) cannot be both masked and running",
        reason: "systemd starts no masked unit", remedy: "leave out masked, or stop and disable it")
    }
  }

  /// Whether the task acts on files that have changed.
  static func renews(_ call: TaskCall) -> Bool {
    module.names.contains(call.module)
      && (["restarted", "reloaded"].contains(call.arguments["state"]?.text)
        || Arguments(call).bool("daemon_reload") == true)
  }

  private static func runsK3s(_ unit: String) -> Bool {
    K3sNodeRole.allCases.contains { unit == "\($0.service).service" }
  }

  /// A task knows nothing of votes: on the servers of a cluster it would stop all of them at once.
  private static func leftToRole(_ unit: String, at place: Diagnostic.Place) -> Diagnostic {
    Diagnostic(
      "\(unit) cannot be started or stopped by a task",
      reason: "a task runs on all its hosts at once: every voter of etcd, or every agent",
      remedy: "leave it to the role \(RoleSpec.k3s.name), which enables and starts k3s and restarts"
        + " one server at a time", at: place
    ).delegated()
  }

  /// Like systemctl, takes a name that does not end in a sort of unit for a service.
  private static func unit(_ name: String) -> String {
    let sorts: Set<Substring> = [
      "automount", "device", "mount", "path", "scope", "service", "slice", "socket", "swap",
      "target", "timer",
    ]
    guard let dot = name.lastIndex(of: "."), sorts.contains(name[name.index(after: dot)...])
    else { return "\(name).service" }
    return name
  }

  private static func shortName(_ unit: String) -> String {
    unit.hasSuffix(".service") ? String(unit.dropLast(".service".count)) : unit
  }

  private var fact: Fact<UnitState> {
    Fact(
      "unit:\(unit)",
      command: """
        helix_unit=$(systemctl show -p Id -p LoadState -p ActiveState -p UnitFileState \\
          -p NeedDaemonReload -p Type -p RemainAfterExit -p SourcePath -- \(shellQuoted(unit)))
        echo "$helix_unit" | sed 's/=/ /'
        # The links in /etc/rc?.d determine whether an init script starts at boot.
        case $helix_unit in *SourcePath=/etc/init.d/*)
          echo "UnitFileState $(systemctl is-enabled -- \(shellQuoted(unit)) 2>/dev/null)" ;;
        esac
        """,
      parse: { answer throws(Diagnostic) in
        let lines = FactLines(answer.output)
        guard let load = lines["LoadState"] else {
          throw Diagnostic(
            "systemd does not answer", reason: "systemctl show ended with \(answer.status)",
            remedy: "helix-infra manages services on hosts that run systemd")
        }
        // For an init script, the second UnitFileState replaces the first.
        return UnitState(
          id: lines["Id"] ?? unit, load: load, active: lines["ActiveState"] ?? "",
          file: lines.all("UnitFileState").last ?? "",
          runsOnce: lines["Type"] == "oneshot" && lines["RemainAfterExit"] == "no",
          isOutdated: reloads && lines["NeedDaemonReload"] == "yes")
      }, summary: \.summary)
  }

  /// The files that have changed since the unit took them up.
  private func newerFiles(_ renewal: Renewal) -> Fact<[String]> {
    let paths = files.map(shellQuoted).joined(separator: " ")
    return Fact(
      "unit-files:\(renewal.rawValue) \(unit) \(files.joined(separator: " "))",
      command: """
        since=$(TZ=UTC systemctl show -p \(renewal.timestamp) --value -- \(shellQuoted(unit)))
        [ -n "$since" ] || exit 0
        # Times of systemd are cut to the second.
        since=$(($(date -d "$since" +%s) + 1))
        find -L \(paths) -maxdepth 0 -type f -newermt "@$since" -printf 'newer %p\\n' 2>/dev/null
        :
        """,
      parse: { answer throws(Diagnostic) in FactLines(answer.output).all("newer") },
      summary: { $0.isEmpty ? "all taken up" : "\($0.joined(separator: ", ")) changed since" })
  }

  /// Files that decide, as the unit does, on who can log in.
  package var dependencies: [Dependency] {
    guard ConnectionGuard.covers(unit: unit) else { return [] }
    return Dependency.on(
      files.filter { ConnectionGuard.covers(file: $0) }
        .map { ResourceAddress(host: host, kind: "file", name: $0) })
  }

  package var requiredFacts: [FactQuery] {
    [FactQuery(fact, on: host)]
      + (files.isEmpty ? [] : renewal.map { [FactQuery(newerFiles($0), on: host)] } ?? [])
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let seen = try facts.read(fact, on: host)
    guard !Self.runsK3s(seen.id) else {
      return .refused(Self.leftToRole(seen.id, at: .resource(address)))
    }
    let staysMasked = seen.isMasked && mustBeMasked != false
    guard !staysMasked || (mustRun != true && mustBeEnabled != true) else {
      return .refused(
        Diagnostic(
          "\(seen.id) is masked", reason: "a masked unit never starts",
          remedy: "add masked: false to the task, or leave the unit alone",
          at: .resource(address)))
    }
    guard mustRun != true || !seen.runsOnce else {
      return .refused(
        Diagnostic(
          "\(seen.id) runs once and exits", reason: "every run would start it again",
          remedy: "leave out state, or start the timer that triggers it", at: .resource(address)))
    }
    let provider = seen.isMissing ? facts.provider(ofUnit: unit, on: host) : nil
    guard !seen.isMissing || provider != nil || (mustRun == nil && mustBeEnabled == nil) else {
      return .refused(missing)
    }
    let changedUnits = reloads ? facts.newUnitFile(on: host) : nil
    let renewed = try staleFile(seen, &facts)
    let unmet = settings(of: seen).filter(\.isUnmet)
    let reload = reloads && (seen.isOutdated || changedUnits != nil)
    guard reload || renewed != nil || !unmet.isEmpty else {
      return .unchanged(reason: contentment(with: seen))
    }
    var fields = reload ? [FieldChange("definition", before: "outdated", after: "reloaded")] : []
    fields += unmet.map(\.field)
    if let renewal, let renewed {
      fields.append(FieldChange("\(renewal.rawValue)ed for", after: renewed))
    }
    let script = script(for: seen, unmet, renews: renewed != nil)
    let title = "bring \(seen.id) to the desired state"
    var change = ResourceChange(
      .update, fields: fields,
      reason: seen.isMissing
        ? "the unit is not there yet; \(provider?.onHost ?? "an earlier task") may bring it"
        : "it differs",
      disruption: disruption(seen, isRenewed: renewed != nil),
      steps: [step("set", title, on: host, [.run(titled: title, script)])])
    if ConnectionGuard.covers(unit: seen.isMissing ? unit : seen.id),
      renewed != nil || !unmet.isEmpty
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
        seen.decidesOnBoot ? (seen.isEnabled ? "enable" : "disable") : nil,
        seen.isActive ? "restart" : "stop", seen.isMasked ? "mask" : nil,
      ].compactMap(\.self)
    change.steps = [
      step(
        "set", "\(title), and log in anew", on: host,
        ConnectionGuard.guarding(
          script, on: host, title: title, files: files,
          rollback: .unit(seen.isMissing ? unit : seen.id, commands: before)))
    ]
    change.rollout = ConnectionGuard.rollout
  }

  private var missing: Diagnostic {
    Diagnostic(
      "there is no unit \(unit) on \(host)",
      reason: "and no earlier task of this run installs a package or writes a unit's file",
      remedy: "correct the name; see which there are: systemctl list-unit-files",
      at: location.map { .source($0) } ?? .resource(address))
  }

  /// A file that the running unit has not taken up, or will not have when this task runs.
  private func staleFile(_ seen: UnitState, _ facts: inout FactReader) throws(Diagnostic) -> String?
  {
    guard let renewal, seen.isActive else { return nil }
    let newer = files.isEmpty ? [] : try facts.read(newerFiles(renewal), on: host)
    let changed = files.filter {
      facts.changing(ResourceAddress(host: host, kind: "file", name: $0)) != nil
        || newer.contains($0)
    }
    // Of several the one that is most likely read.
    return changed.last { $0.contains("/\(Self.shortName(seen.id))") } ?? changed.last
      ?? facts.newPackage(on: host)?.onHost
  }

  private func disruption(_ seen: UnitState, isRenewed: Bool) -> String? {
    if mustRun == false, seen.isActive { return "stops \(seen.id) on \(host)" }
    return isRenewed && renewal == .restart ? "restarts \(seen.id) on \(host)" : nil
  }

  private func script(for seen: UnitState, _ unmet: [UnitSetting], renews: Bool) -> String {
    // A package starts its services at once, before later tasks write what they read.
    let renewing = renewal == .restart ? "restart" : "reload-or-restart"
    let starting = seen.isMissing && renewal != nil ? renewing : "start"
    var verbs = unmet.map { $0.verb == "start" ? starting : $0.verb }
    if renews, let renewal { verbs.append(renewal.rawValue) }
    let starts = mustRun == true && (renews || unmet.contains { $0.verb == "start" })
    return renderScript(
      PackageResources.service_state_sh,
      [
        "unit": seen.isMissing ? unit : seen.id, "verbs": verbs.joined(separator: " "),
        "reloads_systemd": reloads, "is_new": seen.isMissing, "checks_start": starts,
      ])
  }

  /// In the order in which they can come true: a masked unit can neither be enabled nor started.
  private func settings(of seen: UnitState) -> [UnitSetting] {
    let isKnown = !seen.isMissing
    return [
      UnitSetting(
        "masked", wanted: mustBeMasked, current: seen.isMasked, words: ("unmasked", "masked"),
        verbs: ("unmask", "mask")),
      UnitSetting(
        "at boot", wanted: seen.decidesOnBoot ? mustBeEnabled : nil,
        current: isKnown ? seen.isEnabled : nil, words: ("disabled", "enabled"),
        verbs: ("disable", "enable")),
      UnitSetting(
        "state", wanted: mustRun, current: isKnown ? seen.isActive : nil,
        words: ("stopped", "running"), verbs: ("stop", "start")),
    ]
  }

  private func contentment(with seen: UnitState) -> String {
    mustBeEnabled == nil || seen.decidesOnBoot
      ? "already in the desired state"
      : "already in the desired state; the unit is \(seen.file), so other units start it"
  }
}

/// Something about a unit that should be so, or not, or does not matter.
private struct UnitSetting {
  let field: FieldChange
  let verb: String
  let isUnmet: Bool

  /// Words and verbs are in the order no, yes; `current` is nil for a unit that does not exist yet.
  init(
    _ name: String, wanted: Bool?, current: Bool?, words: (String, String), verbs: (String, String)
  ) {
    isUnmet = wanted != nil && wanted != current
    let isWanted = wanted ?? current ?? false
    field = FieldChange(
      name, before: current.map { $0 ? words.1 : words.0 }, after: isWanted ? words.1 : words.0)
    verb = isWanted ? verbs.1 : verbs.0
  }
}

/// The state of a unit, according to systemd.
private struct UnitState: Sendable {
  /// Its own name, where it was asked for by an alias; systemctl enables nothing by an alias.
  var id: String
  var load: String
  var active: String
  var file: String
  /// Whether it is never found running, because it ends by itself.
  var runsOnce: Bool
  /// Whether its files have changed since systemd read them, and somebody asked.
  var isOutdated: Bool

  var isMissing: Bool { load == "not-found" }
  var isMasked: Bool { load == "masked" }
  var isActive: Bool { ["active", "activating", "reloading", "refreshing"].contains(active) }
  /// What is enabled for this boot alone is not at the next.
  var isEnabled: Bool { ["enabled", "alias"].contains(file) }
  /// Units that say nothing of when they start, or that other programs write, stay as they are
  /// whatever `systemctl enable` does.
  var decidesOnBoot: Bool { !["static", "indirect", "generated", "transient"].contains(file) }

  var summary: String {
    let words = [
      "\(id) \(load)", isActive ? "running" : "stopped", file, runsOnce ? "runs once" : "",
      isOutdated ? "outdated" : "",
    ]
    return words.filter { !$0.isEmpty }.joined(separator: ", ")
  }
}
