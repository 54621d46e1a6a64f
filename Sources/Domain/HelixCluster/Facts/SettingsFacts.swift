package import HelixPlan
package import HelixSpec

/// The requests that read a node's settings, with the cluster's secrets redacted.
package struct SettingsFacts: Sendable {
  private let config: FactRequest
  private let serverUnit: FactRequest
  private let agentUnit: FactRequest
  package let registries: FactRequest

  static let standard = SettingsFacts(.standard)

  init(_ redaction: SettingsRedaction) {
    config = InstalledConfig.fact(redaction).request
    serverUnit = InstalledUnit.fact(.server, redaction).request
    agentUnit = InstalledUnit.fact(.agent, redaction).request
    registries = InstalledRegistries.fact(redaction).request
  }

  /// The requests for `InstalledConfig` and `InstalledUnit`.
  package func requests(_ role: K3sNodeRole) -> [FactRequest] {
    [config, role == .server ? serverUnit : agentUnit]
  }
}
