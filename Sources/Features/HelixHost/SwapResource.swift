package import HelixModel
package import HelixPlan
package import HelixSpec

/// Disables swap now and at boot (`ansible.posix.mount` with `fstype: swap, state: absent`).
///
/// By default, the kubelet refuses to start on a host with swap.
package struct SwapResource: TaskResource {
  package static let module = ModuleSpec(
    names: ["ansible.posix.mount", "mount"],
    parameters: [
      .init("path", aliases: ["name"]), .init("src"),
      .init("fstype", required: true, choices: ["swap"]),
      .init("state", required: true, choices: ["absent"]),
    ], remark: "Supported only for disabling swap")

  package let address: ResourceAddress
  package let location: SourceLocation?
  private let host: HostName
  /// The swap device or file specified by the task, if any.
  private let requestedArea: String?

  package init(_ call: TaskCall) throws(Diagnostics) {
    host = call.host
    address = ResourceAddress(host: host, kind: "swap")
    location = call.location
    // Prefer `src`. Ansible matches `path` against the second field of /etc/fstab, which is "none" or "swap" for
    // every swap area.
    let arguments = Arguments(call)
    requestedArea =
      arguments.text("src") ?? arguments.text("path").flatMap { $0.hasPrefix("/") ? $0 : nil }
  }

  private struct Swap: Sendable {
    /// The active swap devices and files.
    var activeAreas: [String]
    /// The entries of /etc/fstab that would enable swap at boot.
    var fstabEntries: [String]
    /// The systemd units that would enable swap at boot independently of /etc/fstab.
    var units: [String]
  }

  private static let fact = Fact<Swap>(
    "swap",
    command: """
      : inline
      awk 'BEGIN {
        while ((getline < "/proc/swaps") > 0) if (++line > 1) print "active " $1
        while ((getline < "/etc/fstab") > 0) if ($1 !~ /^#/ && $3 == "swap") print "listed " $1
      }'
      \(ScriptLibrary.swapUnits)
      helix_swap_units
      """,
    parse: { answer throws(Diagnostic) in
      let lines = FactLines(answer.output)
      return Swap(
        activeAreas: lines.all("active"), fstabEntries: lines.all("listed"),
        units: (lines.all("disable") + lines.all("mask")).uniqued().sorted())
    },
    summary: {
      "active \(description($0.activeAreas) ?? "none"), in fstab \(description($0.fstabEntries) ?? "none")"
        + (description($0.units).map { ", started by \($0)" } ?? "")
    })

  package var requiredFacts: [FactQuery] { [FactQuery(Self.fact, on: host)] }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let swap = try facts.read(Self.fact, on: host)
    guard !(swap.activeAreas.isEmpty && swap.fstabEntries.isEmpty && swap.units.isEmpty) else {
      return .unchanged(reason: "swap is already disabled")
    }
    let sources = [
      ("active", swap.activeAreas), ("in /etc/fstab", swap.fstabEntries),
      ("units at boot", swap.units),
    ]
    let fields = sources.compactMap { name, all in
      Self.description(all).map { FieldChange(name, before: $0) }
    }
    return .change(
      ResourceChange(
        .delete, fields: fields, reason: "the kubelet expects swap to be off",
        warnings: warnings(for: swap),
        steps: [
          step(
            "off", "disable swap now and at boot", on: host,
            [.run(titled: "disable swap", script(for: swap))], timeout: 600)
        ]))
  }

  /// Returns a warning if the task specifies one swap area but will disable additional areas too.
  private func warnings(for swap: Swap) -> [Diagnostic] {
    guard let requestedArea,
      let others = Self.description(swap.fstabEntries.filter { $0 != requestedArea } + swap.units)
    else { return [] }
    return [
      Diagnostic(
        "the task names \(requestedArea), but also disables \(others)",
        reason: "a native task disables all swap",
        remedy:
          "to remove only one entry of /etc/fstab, set helix_engine: ansible in the play's vars",
        at: location.map { .source($0) }, severity: .warning)
    ]
  }

  /// Returns the script that disables swap.
  ///
  /// The swapped-out pages must fit into memory, and reading them back may take minutes.
  private func script(for swap: Swap) -> String {
    renderScript(
      .swapOff(isActive: !swap.activeAreas.isEmpty, isListed: !swap.fstabEntries.isEmpty))
  }

  private static func description(_ names: [String]) -> String? {
    names.isEmpty ? nil : names.joined(separator: ", ")
  }
}
