package import HelixModel
package import HelixPlan
package import HelixSpec

/// The k3s systemd unit on a host, with its environment file, scripts and command symlinks.
package struct InstalledUnit: Sendable, Hashable {
  package enum Link: String, Sendable { case k3s, other, none }

  /// The unit's name without `.service`; nil if it is not known.
  package var service: String?
  /// The words of the command that systemd starts, with variables expanded; empty if there is no unit.
  package var arguments: [String] = []
  /// The variables of the unit that k3s reads as settings.
  package var settingVariables: [String: String] = [:]
  /// The paths of the drop-ins that set `ExecStart`.
  package var commandDropIns: [String] = []
  /// The unit's text, without comments and values that may be secret; nil if there is no unit.
  package var text: String?
  /// The mode and owner of the environment file; nil when there is none.
  package var environmentMode: String?
  /// The names of the variables in the environment file.
  package var variables: [String]
  /// Checksums of the scripts that helix-infra generated; `other` for scripts of other tools.
  package var scripts: [String: String]
  /// The state of the symlink for each of `commands`.
  package var links: [String: Link]

  /// Returns the state of a host that has no unit and no scripts.
  package static func empty(links: [String: Link]) -> InstalledUnit {
    InstalledUnit(variables: [], scripts: [:], links: links)
  }

  package static let commands = ["kubectl", "crictl", "ctr"]

  /// The command that systemd starts.
  package var redactedCommand: RedactedText {
    RedactedText(arguments.map { "\(RedactedText($0))" }.joined(separator: " "))
  }

  /// Parses the answer to the request in `K3sNode.settingsQueries`.
  package static func fact(_ role: K3sNodeRole) -> Fact<InstalledUnit> {
    role == .server ? serverFact : agentFact
  }

  static func fact(_ role: K3sNodeRole, _ redaction: HostRedaction) -> Fact<InstalledUnit> {
    Fact(
      "k3s-unit", command: command(role, redaction), setup: unitCache, parse: parse,
      summary: \.summary)
  }

  /// Returns the unredacted variant of `fact`, which only the `init` command reads to import secrets.
  package static func withSecrets(_ role: K3sNodeRole) -> Fact<InstalledUnit> {
    Fact(
      "k3s-unit-with-secrets", command: command(role, .disabled), parse: parse,
      summary: { _ in "read" })
  }

  private static let serverFact: Fact<InstalledUnit> = fact(.server, .standard)
  private static let agentFact: Fact<InstalledUnit> = fact(.agent, .standard)

  private static func command(_ role: K3sNodeRole, _ redaction: HostRedaction) -> String {
    renderScript(
      PackageResources.unit_fact_sh,
      redaction.inputs.merging(["helix_role": role.rawValue, "helix_default_service": role.service])
      { $1 },
      arguments: commands, using: [.k3sUnits, .redact])
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledUnit {
    let raw = answer.output.split(separator: "\n")
    guard raw.last == "end" else {
      throw Diagnostic(
        "cannot read the k3s systemd unit", reason: "the host's output is incomplete")
    }
    let lines = FactLines(answer.output)
    let text = raw.filter { $0.hasPrefix("|") }.map { $0.dropFirst() + "\n" }.joined()
    let exported = lines.all("export").map {
      $0.split(separator: "=", maxSplits: 1).map(String.init)
    }
    return InstalledUnit(
      service: lines["service"], arguments: lines.all("argument"),
      settingVariables: pairs(exported), commandDropIns: lines.all("command-drop-in"),
      text: lines.has("unit") ? text : nil, environmentMode: lines["environment"],
      variables: lines.all("variable"), scripts: pairs(lines.all("script").map(words)),
      links: pairs(lines.all("link").map(words)).compactMapValues(Link.init(rawValue:)))
  }

  /// Whether helix-infra wrote the unit.
  package var isManaged: Bool { text?.contains(GeneratedFile.mark) ?? false }

  /// Whether another tool installed the unit.
  package var isAdopted: Bool { !isManaged && !arguments.isEmpty }

  private static func pairs(_ lines: [[String]]) -> [String: String] {
    let parts = lines.filter { $0.count == 2 }
    return Dictionary(parts.map { ($0[0], $0[1]) }, uniquingKeysWith: { first, _ in first })
  }

  private var summary: String {
    var parts = [text.map { "unit \(execStartLine(in: $0))" } ?? "no unit"]
    // Drop-ins and variables can change the flags without changing the unit file.
    if isAdopted, arguments.count > 2 { parts.append("runs \(arguments.joined(separator: " "))") }
    parts.append(environmentMode.map { "environment \($0)" } ?? "no environment")
    parts += variables
    parts += scripts.sorted { $0.key < $1.key }.map { "\($0.key) \(abbreviatedHash($0.value))" }
    parts += links.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.rawValue)" }
    return parts.joined(separator: ", ")
  }

  private func execStartLine(in text: String) -> String {
    text.split(separator: "\n").first { $0.hasPrefix("ExecStart=") }.map(String.init)
      ?? "without ExecStart"
  }
}

/// The k3s binary that is installed.
package struct InstalledBinary: Sendable, Hashable {
  package var sha256: String
  /// The version that it reports; nil if it cannot be run or its version is not a release tag.
  package var version: K3sVersion?

  package static let fact = Fact<InstalledBinary?>(
    "k3s-binary",
    command: """
      if [ -f \(K3sPaths.binary) ]; then
        printf 'sha256 %s\\n' "$(sha256sum <\(K3sPaths.binary) | cut -c1-64)"
        timeout 10 \(K3sPaths.binary) --version 2>/dev/null |
          sed -n 's/^k3s version \\([^ ]*\\).*/version \\1/p'
      else echo absent; fi
      """,
    parse: parse, summary: { $0.map(\.summary) ?? "absent" })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledBinary? {
    let lines = FactLines(answer.output)
    guard !lines.has("absent") else { return nil }
    guard let sha256 = lines["sha256"] else {
      throw Diagnostic("cannot read \(K3sPaths.binary)", reason: "sha256sum printed no checksum")
    }
    return InstalledBinary(
      sha256: sha256, version: lines["version"].flatMap { K3sVersion($0) })
  }

  private var summary: String {
    "\(version.map(\.description) ?? "unknown version"), sha256 \(abbreviatedHash(sha256))"
  }
}

/// A port that something other than k3s listens on.
package struct PortInUse: Sendable, Hashable {
  package var port: Int
  /// The name of the process, if known.
  package var process: String?

  /// Returns a fact that lists which of the ports are used by a process other than k3s.
  static func fact(_ ports: [Int]) -> Fact<[PortInUse]> {
    Fact<[PortInUse]>(
      "k3s-ports", command: command(ports), setup: unitCache, parse: parse,
      summary: { taken in
        taken.isEmpty
          ? "free" : taken.map { "\($0.port) \($0.process ?? "?")" }.joined(separator: ", ")
      })
  }

  private static func command(_ ports: [Int]) -> String {
    let pairs = ports.map { "\(String($0, radix: 16, uppercase: true).zeroPadded(to: 4))=\($0)" }
    return renderScript(
      PackageResources.ports_fact_sh, ["helix_ports": pairs.joined(separator: " ")],
      using: [.k3sUnits])
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> [PortInUse] {
    let lines = answer.output.split(separator: "\n")
    guard lines.last == "asked" else {
      throw Diagnostic(
        "cannot list the ports in use on the host", reason: "the host's output is incomplete")
    }
    return lines.compactMap { line in
      let parts = line.split(separator: " ", maxSplits: 1)
      guard let number = parts.first, let port = Int(number) else { return nil }
      return PortInUse(port: port, process: parts.count > 1 ? String(parts[1]) : nil)
    }
  }
}
