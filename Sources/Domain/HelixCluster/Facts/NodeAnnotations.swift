import HelixModel

/// The annotation that marks a node as cordoned by helix-infra, with the reason as its value.
package enum CordonAnnotation {
  package static let key: String = "helix.infra/cordoned"
  /// The key, escaped for JSONPath.
  package static let path: String = #"helix\.infra/cordoned"#
  /// The value that `node restart --reboot` sets.
  package static let reboot: String = "reboot"
}

/// The annotations that record a pending hook on nodes.
package enum HookAnnotation: String {
  /// Marks a node whose `after` hooks are pending, with the type of change as its value.
  case node = "helix.infra/turn"
  /// Set on servers between the before-all and after-all hooks.
  case all = "helix.infra/after-all"

  /// The annotation key, escaped for JSONPath.
  package var path: String { rawValue.split(separator: ".").joined(separator: #"\."#) }
}
