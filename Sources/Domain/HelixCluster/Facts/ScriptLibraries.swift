package import HelixModel
import HelixPlan
import HelixSpec

/// The shell libraries with constant inputs; each file documents its functions.
extension ScriptLibrary {
  package static let caHash = ScriptLibrary(
    .caHash, ["helix_find_root": renderScript(.rootCertificateAwk)])
  package static let k3sUnits = ScriptLibrary(
    .k3sUnits,
    [
      "helix_unit_program": renderScript(.unitCommandAwk),
      "helix_key_names": K3sFlags.aliases.merging(K3sFlags.variables) { $1 }.map { "\($0)=\($1)" }
        .sorted().joined(separator: " "),
      "helix_opaque_keys": K3sFlags.names { $0.secrecy != .never }.joined(separator: " "),
    ])

  static let etcdStatus = ScriptLibrary(
    .etcdStatus,
    [
      "helix_unnamed_member": EtcdStatus.unnamedMember,
      "helix_metric_pattern": EtcdMetrics.metricPattern,
    ])
  package static let hostSettings = ScriptLibrary(
    .hostSettings,
    [
      "helix_config_program": renderScript(.configFileAwk),
      "helix_settings_program": renderScript(.hostSettingsAwk),
      "helix_selected_keys": HostSettings.selectedKeys,
    ])
  static let machineResources = ScriptLibrary(
    .machineResources, ["helix_resources": renderScript(.machineResourcesAwk)])
}

/// The setup scripts (`FactRequest.setup`) shared by facts that read the k3s units or data directory.
package let unitCache: [String] =
  [ScriptLibrary.k3sUnits, .hostSettings].map(\.description) + [
    renderScript(.unitCache)
  ]
