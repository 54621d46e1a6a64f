package import HelixModel
package import HelixPlan
package import HelixSpec

/// The host's time zone (`community.general.timezone`).
package struct TimezoneResource: TaskResource {
  package static let module = ModuleSpec(
    names: ["community.general.timezone", "timezone"],
    parameters: [.init("name", required: true)])

  package let address: ResourceAddress
  package let location: SourceLocation?
  private let host: HostName
  private let zone: String

  package init(_ call: TaskCall) throws(Diagnostics) {
    let arguments = Arguments(call)
    host = call.host
    zone = try arguments.required("name")
    address = ResourceAddress(host: host, kind: "timezone")
    location = call.location
    guard isPlain(zone, and: "_+-/"), !zone.hasPrefix("/"), !zone.hasPrefix("-") else {
      throw arguments.error(
        in: "name", "invalid time zone \"\(zone)\"",
        remedy: "use a name from the tz database, for example Europe/Berlin")
    }
  }

  private struct Zone: Sendable {
    var current: String
    var isKnown: Bool
  }

  private var file: String { "/usr/share/zoneinfo/\(zone)" }

  private var fact: Fact<Zone> {
    Fact(
      "timezone:\(zone)",
      command: """
        : inline
        helix_real='' helix_line=''
        if [ -L /etc/localtime ]; then
          echo "link $(readlink /etc/localtime)"
          helix_real=$(readlink -f /etc/localtime)
          echo "current $helix_real"
        elif [ -e /etc/localtime ]; then echo link copy
        fi
        IFS= read -r helix_line 2>/dev/null <\(file)
        [ "$helix_real" = \(file) ] || helix_real=$(readlink -f \(file))
        case $helix_line in TZif*) echo "wanted $helix_real" ;; esac
        """,
      parse: { answer throws(Diagnostic) in parse(FactLines(answer.output)) },
      summary: { "\($0.current)\($0.isKnown ? "" : ", requested zone not installed")" })
  }

  private func parse(_ lines: FactLines) -> Zone {
    let wanted = lines["wanted"]
    // Aliases such as Etc/UTC and UTC count as the same zone.
    if let wanted, wanted == lines["current"] { return Zone(current: zone, isKnown: true) }
    let current =
      switch lines["link"] {
      case nil: "unset (UTC)"
      case "copy": "unknown (/etc/localtime is not a symlink)"
      case let link?: Self.name(of: link)
      }
    return Zone(current: current, isKnown: wanted != nil)
  }

  /// Returns the zone name in a symlink's target, which is the part after `zoneinfo/`.
  package static func name(of link: String) -> String {
    guard let directory = link.firstRange(of: "zoneinfo/") else { return link }
    return String(link[directory.upperBound...])
  }

  package var requiredFacts: [FactQuery] { [FactQuery(fact, on: host)] }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let observed = try facts.read(fact, on: host)
    guard observed.isKnown || facts.earlierPackageInstallation(on: host) != nil else {
      return .refused(
        Diagnostic(
          "\(host) has no time zone named \"\(zone)\"",
          reason: "\(file) is missing or is not a time zone file",
          remedy:
            "correct the name, or install tzdata in an earlier task; names such as US/Eastern"
            + " may require tzdata-legacy",
          at: .resource(address)))
    }
    guard observed.current != zone else { return .unchanged(reason: "already \(zone)") }
    let check = """
      [ "$(head -c 4 \(file))" = TZif ] || { echo '\(file) is not a time zone file' >&2; exit 1; }

      """
    // Only older Debian versions use /etc/timezone, so it is updated but never created.
    let script = renderScript(
      """
      \(ScriptLibrary.selinuxLabel)
      ln -sfn ..\(file) /etc/.localtime.helix
      helix_keep_label /etc/.localtime.helix /etc/localtime
      mv -fT /etc/.localtime.helix /etc/localtime
      if [ -f /etc/timezone ]; then echo \(zone) >/etc/timezone; fi
      """)
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("zone", before: observed.current, after: zone)],
        reason: "time zone differs",
        steps: [
          step(
            "set", "set the time zone to \(zone)", on: host,
            run: (observed.isKnown ? "" : check) + script)
        ]))
  }
}
