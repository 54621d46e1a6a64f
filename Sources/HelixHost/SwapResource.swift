package import HelixModel
package import HelixPlan
package import HelixSpec

/// Swap disabled now and at boot (`ansible.posix.mount` with `fstype: swap, state: absent`).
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

  package init(_ call: TaskCall) throws(Diagnostics) {
    host = call.host
    address = ResourceAddress(host: host, kind: "swap")
    location = call.location
  }

  private struct Swap: Sendable {
    /// The active swap devices and files.
    var active: [String]
    /// The entries of /etc/fstab that would enable swap at boot.
    var listed: [String]
  }

  private static let fact = Fact<Swap>(
    "swap",
    command: """
      awk 'BEGIN {
        while ((getline < "/proc/swaps") > 0) if (++line > 1) print "active " $1
        while ((getline < "/etc/fstab") > 0) if ($1 !~ /^#/ && $3 == "swap") print "listed " $1
      }'
      """,
    parse: { answer throws(Diagnostic) in
      let lines = FactLines(answer.output)
      return Swap(active: lines.all("active"), listed: lines.all("listed"))
    },
    summary: {
      "active \(description($0.active) ?? "none"), in fstab \(description($0.listed) ?? "none")"
    })

  package var requiredFacts: [FactQuery] { [FactQuery(Self.fact, on: host)] }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let swap = try facts.read(Self.fact, on: host)
    guard !(swap.active.isEmpty && swap.listed.isEmpty) else {
      return .unchanged(reason: "swap is already disabled")
    }
    let fields = [("active", swap.active), ("in /etc/fstab", swap.listed)].compactMap { name, all in
      Self.description(all).map { FieldChange(name, before: $0) }
    }
    return .change(
      ResourceChange(
        .delete, fields: fields, reason: "the kubelet expects swap to be off",
        steps: [
          step(
            "off", "disable swap now and at boot", on: host,
            [.run(titled: "disable swap", script(for: swap))], timeout: 600)
        ]))
  }

  /// Returns the script that disables swap; swapped pages must fit into memory, and reading them may take minutes.
  private func script(for swap: Swap) -> String {
    var lines: [String] = []
    if !swap.active.isEmpty { lines.append("swapoff -a") }
    if !swap.listed.isEmpty {
      // The lines are commented out, so that the user can see the original entries.
      let program = ##"$1 !~ /^#/ && $3 == "swap" { print "#" $0; next } { print }"##
      lines.append("\(ScriptLibrary.rewriteFile)")
      lines.append("helix_rewrite /etc/fstab awk \(shellQuoted(program))")
    }
    return lines.joined(separator: "\n")
  }

  private static func description(_ names: [String]) -> String? {
    names.isEmpty ? nil : names.joined(separator: ", ")
  }
}
