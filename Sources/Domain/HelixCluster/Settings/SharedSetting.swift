import HelixModel
import HelixSpec

/// The rules for settings that all servers must agree on.
package enum SharedSetting {
  /// The only packaged component that must be enabled or disabled on all servers alike.
  package static let clusterWideComponent = "servicelb"

  /// Returns the part of a setting that must match on all servers.
  ///
  /// If the key is unset, its default value is used.
  package static func comparableValue(_ value: K3sConfigValue?, of key: String) -> String? {
    guard key != "disable" else { return value?.items.first { $0 == clusterWideComponent } }
    return value?.joinedText ?? K3sFlags[key]?.defaultValue
  }
}
