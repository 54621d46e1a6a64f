import HelixModel

/// The annotation that records that helix-infra has cordoned a node; its value is the reason.
package enum CordonAnnotation {
  package static let key: String = "helix.infra/cordoned"
  /// The key, escaped for JSONPath.
  package static let path: String = #"helix\.infra/cordoned"#
}

/// The annotations that record a pending hook on nodes.
package enum HookAnnotation: String {
  /// Set on a node between its before and after hooks; the value is the type of change.
  case node = "helix.infra/turn"
  /// Set on servers between the before-all and after-all hooks.
  case all = "helix.infra/after-all"

  /// The annotation key, escaped for JSONPath.
  package var path: String { rawValue.split(separator: ".").joined(separator: #"\."#) }
}
