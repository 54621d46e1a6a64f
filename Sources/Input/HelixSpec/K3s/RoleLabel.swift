import HelixModel

/// The labels that name a node's role, which only the API can set: a kubelet fails to start with one.
package enum RoleLabel {
  private static let prefix = "node-role.kubernetes.io/"

  /// Returns whether a `key` or `key=value` names a role other than those by which k3s identifies its servers.
  package static func isCustom(_ label: String) -> Bool {
    let key = String(label.prefix { $0 != "=" })
    return key.hasPrefix(prefix)
      && !["control-plane", "etcd", "master"].contains { key == prefix + $0 }
  }
}
