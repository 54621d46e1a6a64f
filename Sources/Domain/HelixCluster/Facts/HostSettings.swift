import HelixModel
import HelixPlan
package import HelixSpec

/// The effective values of some k3s settings on a host, whether or not k3s runs.
///
/// In ascending precedence they come from the unit's environment and environment files, config.yaml,
/// config.yaml.d and the unit's flags (k3s pkg/configfilearg/parser.go, pkg/cli/cmds/server.go).
package struct HostSettings: Sendable, Hashable {
  struct Setting: Sendable, Hashable {
    /// The items of a list are joined by commas; a secret's value is not reported.
    var value: String
    /// The path of a file, or the name of the unit.
    var origin: String
  }

  /// The `selected` input of host-settings.awk.
  static let selection: String = K3sFlags.all
    .filter {
      $0.changesLayout
        || ["cluster-cidr", "data-dir", "flannel-iface", "node-ip"].contains($0.name)
    }
    .map { "\($0.name)=\($0.secrecy == .never ? $0.type.rawValue : "secret")" }.joined(
      separator: " ")

  private var settings: [K3sNodeRole: [String: Setting]] = [:]

  /// The setting, unless it is absent, false, empty or names the default path.
  subscript(role: K3sNodeRole, key: String) -> Setting? { settings[role]?[key] }

  /// The value of a setting that stays in effect when helix-infra rewrites config.yaml.
  package func outsideConfig(_ role: K3sNodeRole, _ key: String) -> String? {
    self[role, key].flatMap { $0.origin.hasSuffix(K3sPaths.config) ? nil : $0.value }
  }
}

extension HostSettings {
  init(_ lines: FactLines) {
    for line in lines.all("setting") {
      let cells = line.split(separator: "\t", maxSplits: 3).map { String($0) }
      guard cells.count == 4, let role = K3sNodeRole(service: cells[0]) else { continue }
      settings[role, default: [:]][cells[1]] = Setting(value: cells[3], origin: cells[2])
    }
  }
}
