import HelixModel
import HelixSpec

/// The rules for settings that all servers must agree on.
package enum SharedSetting {
  /// The one packaged component that all servers must agree on.
  package static let sharedComponent = "servicelb"

  /// Returns the part of a shared setting that must be equal for a server to join, with the default for an unset key.
  package static func comparableValue(_ value: K3sConfigValue?, of key: String) -> String? {
    guard key != "disable" else { return value?.items.first { $0 == sharedComponent } }
    return value?.plain ?? K3sFlags[key]?.defaultValue
  }
}
