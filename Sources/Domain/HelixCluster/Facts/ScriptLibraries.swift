package import HelixModel
import HelixPlan
import HelixSpec

/// The shell libraries with constant inputs; each file documents its functions.
extension ScriptLibrary {
  package static let k3sUnits = ScriptLibrary(
    .k3sUnits(
      keyNames: K3sFlags.aliases.merging(K3sFlags.variables) { $1 }.map { "\($0)=\($1)" }
        .sorted().joined(separator: " "),
      opaqueKeys: K3sFlags.names { $0.secrecy != .never }.joined(separator: " ")))

  static let etcdStatus = ScriptLibrary(
    .etcdStatus(unnamedMember: EtcdStatus.unnamedMember, metricPattern: EtcdMetrics.metricPattern))
  package static let hostSettings = ScriptLibrary(
    .hostSettings(
      selectedKeys: HostSettings.selectedKeys))
}

/// The `FactRequest.setup` of facts that read the k3s units or data directory.
package let unitCache: Script = .unitCache
