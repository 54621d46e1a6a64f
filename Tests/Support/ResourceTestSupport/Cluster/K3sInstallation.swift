@testable import HelixCluster
import HelixModel
import HelixSpec

/// The unit and files of a k3s that another tool has installed.
struct K3sInstallation {
  var service = "k3s"
  /// The arguments of k3s, as `systemctl show` prints them.
  var command: String
  /// The value of the unit's `Environment` property.
  var environment = ""
  /// The contents of the host's files, by path.
  ///
  /// `etc/k3s.env` is the unit's environment file. Files in `etc/drop-ins` are the unit's drop-ins.
  var files: [String: String] = [:]
  /// The `systemctl show` output for the host's other units.
  var otherUnits = ""

  static let config = "etc/rancher/k3s/config.yaml"

  /// Returns a new host with this installation.
  func makeHost() throws -> ShellHost {
    let host = try ShellHost()
    for (path, text) in files { try host.write(text, to: path) }
    let dropIns = files.keys.filter { $0.hasPrefix("etc/drop-ins/") }.sorted().map(host.path)
    try host.write(
      """
      ExecStart={ path=/usr/local/bin/k3s ; argv[]=/usr/local/bin/k3s \(command) ; ignore_errors=no ; pid=0 }
      MainPID=0
      Environment=\(environment)
      EnvironmentFiles=\(host.path("etc/k3s.env")) (ignore_errors=yes)
      Id=\(service).service
      ActiveState=active
      UnitFileState=enabled
      DropInPaths=\(dropIns.joined(separator: " "))

      """, to: "units/\(service).service")
    try host.write(otherUnits, to: "others")
    try host.program(
      "systemctl",
      """
      [ "$1" = show ] || { echo enabled; exit; }
      for word; do case $word in *.service) cat "$ROOT/units/$word" 2>/dev/null || echo "Id=$word"; echo ;; esac; done
      case "$*" in *ExecStart*ActiveState*) cat "$ROOT/others" ;; esac
      """)
    try host.write(
      "[Service]\nExecStart=/usr/local/bin/k3s \(command)\n",
      to: "etc/systemd/system/\(service).service")
    return host
  }

  /// Returns the settings with their secrets, as `init` reads them.
  func settings(_ role: K3sNodeRole = .server) throws -> EffectiveSettings? {
    let host = try makeHost()
    return EffectiveSettings(
      try host.ask(InstalledConfig.unredactedFact),
      try host.ask(InstalledUnit.unredactedFact(role)), role
    )
  }
}

extension K3sScenario {
  /// Makes a cluster member report the given third-party installation in its unit, config and token facts.
  mutating func adopt(_ name: String, _ adopted: K3sInstallation) throws {
    let role: K3sNodeRole = name.hasPrefix("master") ? .server : .agent
    let host = try adopted.makeHost()
    answers["\(name)/k3s-unit"] = try output(of: InstalledUnit.fact(role, redaction), on: host)
      .replacing(host.path("usr/local/bin"), with: "/usr/local/bin")
    answers["\(name)/k3s-config"] = try output(of: InstalledConfig.fact(redaction), on: host)
    answers["\(name)/k3s-token"] = "absent\n"
    let units = try output(of: K3sHostState.fact, on: host).split(separator: "\n")
      .filter { $0.hasPrefix("name-of-") || $0.hasPrefix("second-service ") || $0 == "had-sqlite" }
    answers["\(name)/k3s-state"] =
      try Self.profile(role.rawValue, "k3s-state") + units.map { "\($0)\n" }.joined()
  }
}
