import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The memory cgroup of a Raspberry Pi: enabled in cmdline.txt, and active after a reboot.
///
/// The running kernel decides, not the file, so the next run completes an interrupted change.
struct MemoryCgroup: Resource {
  static let kind = "memory-cgroup"

  let host: HostName
  let location: SourceLocation?
  /// Whether the run also has the k3s role, which reports an unreachable host.
  var runsWithK3s = true

  var address: ResourceAddress { ResourceAddress(host: host, kind: Self.kind, name: "cmdline.txt") }

  /// The facts that the k3s role gathers anyway, so that other hosts get no further request.
  var requiredFacts: [FactQuery] {
    [FactQuery(MachineFacts.fact, on: host), FactQuery(K3sHostState.fact, on: host)]
  }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    guard let machine = try? facts.read(MachineFacts.fact, on: host), !machine.hasMemoryController,
      let path = machine.kernelCommandLineFile
    else { return [] }
    return [
      FactQuery(KernelCommandLine.fact(path), on: host),
      FactQuery(MachineFacts.localBootID, on: .controller),
    ]
  }

  /// Returns whether an earlier change in the plan reboots the host to enable the cgroup.
  static func reboots(_ host: HostName, _ facts: FactReader) -> Bool {
    facts.changing(kind, on: host).contains { $0.change.disruption != nil }
  }

  func outcome(whenUnreachable reason: Diagnostic, _ facts: inout FactReader) -> ComparisonOutcome {
    runsWithK3s ? .unchanged(reason: "not checked: \(reason.summary)") : .deferred(reason)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let machine = try facts.read(MachineFacts.fact, on: host)
    guard !machine.hasMemoryController else { return .unchanged(reason: "already enabled") }
    guard let path = machine.kernelCommandLineFile,
      case let file = try facts.read(KernelCommandLine.fact(path), on: host), file.isOfRaspberryPi
    else { return .unchanged(reason: "not a Raspberry Pi") }
    guard file.isUsable else {
      return .refused(
        Diagnostic(
          "\(path) on \(host) has no kernel command line",
          reason: "its first line must hold the parameters with which the host boots",
          remedy: "mount the boot partition, or repair the file before the next reboot",
          at: .host(host, address: nil)))
    }
    let wanted = file.withMemoryCgroup
    var change = ResourceChange(.update, reason: "k3s requires the memory cgroup", steps: [])
    if wanted != file.text {
      change.fields = [
        FieldChange(path, diff: unifiedDiff(from: file.text, to: wanted)),
        FieldChange("backup", after: Self.backup(of: path)),
      ]
      change.steps = editSteps(path, from: file.text, to: wanted)
    }
    let state = try facts.read(K3sHostState.fact, on: host)
    if let obstacle = try rebootObstacle(machine, state, &facts) {
      guard !change.steps.isEmpty else { return .deferred(obstacle) }
      change.warnings = [obstacle]
      return .change(change)
    }
    change.disruption = "reboots \(host)"
    change.steps.append(rebootStep(path, wanted, state, after: change.steps.map(\.id)))
    return .change(change)
  }

  private func rebootObstacle(
    _ machine: MachineFacts, _ state: K3sHostState, _ facts: inout FactReader
  ) throws(Diagnostic) -> Diagnostic? {
    let reason: String
    if state.units.values.contains(where: \.isRunning) {
      reason = "k3s runs on it"
    } else if try facts.read(MachineFacts.localBootID, on: .controller) == machine.bootID {
      reason = "helix-infra runs on it"
    } else {
      return nil
    }
    return Diagnostic(
      "\(host) needs a reboot to enable the memory cgroup",
      reason: "apply does not reboot this host, because \(reason)",
      remedy: "once cmdline.txt has the parameters, reboot the host and run \(.apply)",
      at: .host(host, address: nil), severity: .warning)
  }
}

// MARK: - Steps

extension MemoryCgroup {
  private static func backup(of path: String) -> String { "\(path).before-helix-infra" }

  private static func verify(_ path: String, is content: String) -> Instruction {
    .run(
      titled: "verify \(path)", renderScript(.verifyBootFile(path: path, content: content)))
  }

  /// FAT has no owners or modes to preserve, so the copy takes only the content.
  private static func copy(_ source: String, to path: String, expecting content: String)
    -> [Instruction]
  {
    let (from, to) = (shellQuoted(source), shellQuoted(path))
    // A file that is still intact is not truncated.
    return [.run(script: "cmp -s \(from) \(to) || cat \(from) >\(to)"), verify(path, is: content)]
  }

  /// The backup is a step of its own, so that the rollback of the write never restores an incomplete copy.
  private func editSteps(_ path: String, from old: String, to new: String) -> [Step] {
    let backup = Self.backup(of: path)
    let save = step(
      "backup", "back up \(path) on \(host)", on: host,
      [Self.verify(path, is: old)] + Self.copy(path, to: backup, expecting: old))
    let file = FileWrite(path: path, content: TemplateText(new), keeping: [.mode, .owner, .group])
    let write = step(
      "write", "write \(path) on \(host)", on: host, after: [save.id],
      [.write(file), Self.verify(path, is: new)], undo: Self.copy(backup, to: path, expecting: old))
    return [save, write]
  }

  private func rebootStep(
    _ path: String, _ content: String, _ state: K3sHostState, after edits: [StepID]
  ) -> Step {
    let units = K3sNodeRole.allCases.map { shellQuoted(state.unit($0).name) }
    let isStopped = """
      for unit in \(units.joined(separator: " ")); do
        case $(systemctl is-active "$unit") in activ*) echo "$unit has started" >&2; exit 1 ;; esac
      done
      """
    let isEnabled = Wait(
      "the memory cgroup is enabled",
      script: "grep -qsw memory /sys/fs/cgroup/cgroup.controllers"
        + " || grep -qs '^memory.*[[:space:]]1$' /proc/cgroups", timeout: 10
    ).showingOutput(
      remedy: "check that the host boots with \(path): \(.asRoot("cat /proc/cmdline", on: host))")
    return step(
      "reboot", "reboot \(host) to enable the memory cgroup", on: host, after: edits,
      [
        Self.verify(path, is: content), .run(titled: "check that k3s is stopped", isStopped),
        .reboot(Reboot()), .wait(isEnabled),
      ])
  }
}
