import HelixModel

/// The `node-role.kubernetes.io/` labels.
///
/// These labels must be set through the API, because the kubelet fails to start if it is configured with them.
package enum RoleLabel {
  private static let prefix = "node-role.kubernetes.io/"

  /// Returns whether a label (`key` or `key=value`) is a role label other than the built-in k3s server roles.
  package static func isCustom(_ label: String) -> Bool {
    let key = String(label.prefix { $0 != "=" })
    return key.hasPrefix(prefix)
      && !["control-plane", "etcd", "master"].contains { key == prefix + $0 }
  }
}
