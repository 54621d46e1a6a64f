package import HelixModel
package import HelixPlan
package import HelixSpec

/// A reload of all of systemd's unit files (`ansible.builtin.systemd` without a name).
package struct DaemonReloadResource: TaskResource {
  package static let module = ServiceResource.module

  package let address: ResourceAddress
  package let location: SourceLocation?
  private let host: HostName

  package static func handles(_ call: TaskCall) -> Bool { call.arguments["name"] == nil }

  package init(_ call: TaskCall) throws(Diagnostics) {
    host = call.host
    // Give each reload task its own address so that reloads are not merged. Each reload is needed, because another task
    // may start a service between them.
    let source = call.location
    address = ResourceAddress(
      host: host, kind: "daemon-reload", name: "\(source.file):\(source.line)")
    location = call.location
    let unsupported = call.arguments.entries.first { $0.key != "daemon_reload" }
    guard unsupported == nil, Arguments(call).bool("daemon_reload") == true else {
      throw Diagnostics(
        Diagnostic(
          "the task does not specify a unit",
          reason: "without name, only daemon_reload: true is supported",
          remedy: "add name", at: call.location))
    }
  }

  private static let fact = Fact<[String]>(
    "outdated-units",
    command: """
      units=$(systemctl show -p Id -p NeedDaemonReload '*') || exit
      printf '%s\\n' "$units" |
        awk -F= '$1 == "Id" { id = $2 } $0 == "NeedDaemonReload=yes" { print "outdated " id }'
      """,
    parse: { answer throws(Diagnostic) in
      guard answer.status == 0 else {
        throw Diagnostic(
          "cannot query systemd", reason: "systemctl show exited with status \(answer.status)",
          remedy: "limit the task to hosts that run systemd")
      }
      return FactLines(answer.output).all("outdated").sorted()
    },
    summary: {
      $0.isEmpty
        ? "all units up to date"
        : "\($0.joined(separator: ", ")) changed since the last daemon-reload"
    })

  package var requiredFacts: [FactQuery] { [FactQuery(Self.fact, on: host)] }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let outdated = try facts.read(Self.fact, on: host)
    let changed = outdated.first ?? facts.earlierUnitFileChange(on: host)?.name
    guard let changed else { return .unchanged(reason: "nothing to reload") }
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("definitions", before: "outdated", after: "reloaded")],
        reason: "a change to \(changed) requires a daemon-reload",
        steps: [
          step("reload", "reload systemd's unit files", on: host, run: "systemctl daemon-reload")
        ]))
  }
}
