import HelixModel
import HelixPlan
package import HelixSpec

/// The effective values of selected k3s settings on a host, available even if k3s is stopped.
///
/// The sources, from lowest to highest precedence, are the unit's environment and environment files, config.yaml,
/// config.yaml.d and the unit's flags (k3s pkg/configfilearg/parser.go, pkg/cli/cmds/server.go).
package struct HostSettings: Sendable, Hashable {
  struct Setting: Sendable, Hashable {
    /// The value, with list items joined by commas and secrets omitted.
    var value: String
    /// The source of the setting: a file path or the unit name.
    var origin: String
  }

  /// The `selected` input of host-settings.awk.
  static let selectedKeys: String = K3sFlags.all
    .filter {
      $0.changesLayout
        || ["cluster-cidr", "data-dir", "flannel-iface", "node-ip"].contains($0.name)
    }
    .map { "\($0.name)=\($0.secrecy == .never ? $0.type.rawValue : "secret")" }.joined(
      separator: " ")

  private var settings: [K3sNodeRole: [String: Setting]] = [:]

  /// Returns a setting, or nil if its value is absent, false, empty or the default path.
  subscript(role: K3sNodeRole, key: String) -> Setting? { settings[role]?[key] }

  /// Returns a setting's value if it is set outside config.yaml, and therefore survives a rewrite of that file.
  package func valueOutsideConfigFile(_ role: K3sNodeRole, _ key: String) -> String? {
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
