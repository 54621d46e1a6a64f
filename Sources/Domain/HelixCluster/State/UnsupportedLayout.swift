package import HelixModel
package import HelixSpec

extension HostSettings {
  private static let layoutKeys: [K3sNodeRole: [String]] = Dictionary(
    uniqueKeysWithValues: K3sNodeRole.allCases.map { role in
      (role, K3sFlags.all.filter { $0.changesLayout && $0.applies(to: role) }.map(\.name))
    })

  /// Returns the settings that move a node's data to an unsupported location, or disable a server component.
  ///
  /// Such a node would be mistaken for an empty host.
  func unsupportedSettings(_ role: K3sNodeRole) -> [(key: String, setting: Setting)] {
    let keys = Self.layoutKeys[role] ?? []
    return keys.compactMap { key in self[role, key].map { (key: key, setting: $0) } }
  }
}

extension K3sHostState {
  /// Returns an error if helix-infra does not support the way k3s is installed on the host.
  package func unsupportedLayout(of member: K3sCluster.Member, _ role: K3sNodeRole) -> Diagnostic? {
    if let diagnostic = unsupportedUnitError(of: member, role) { return diagnostic }
    guard let (key, setting) = settings.unsupportedSettings(role).first else { return nil }
    let reload = FixCommand.asRoot(
      "systemctl daemon-reload && systemctl restart \(role.service)", on: member.host)
    let remedy: Remedy =
      switch key {
      case "config":
        "move \(setting.value) to \(K3sPaths.config), remove the setting from \(setting.origin),"
          + " and run: \(reload)"
      case "datastore-endpoint", "rootless":
        "keep managing this cluster with your current tool, or move its workloads to a new cluster"
          + " on other hosts; do not remove the setting, because k3s would start without its data"
      // docs.k3s.io/installation/server-roles, "Adding Roles To Existing Servers".
      default: "make it a full server: remove \(key) from \(setting.origin), and run: \(reload)"
      }
    return Diagnostic(
      "\(member.host) sets \(key) in \(setting.origin), which is not supported",
      reason: key == "config"
        ? "helix-infra expects the settings in \(K3sPaths.config)" : K3sFlags[key]?.refusal?.reason,
      remedy: remedy, at: member.place)
  }
}

extension ClusterState {
  /// The error for the first server with an unsupported layout.
  ///
  /// The data and etcd membership of such a server cannot be determined.
  package var unsupportedLayout: Diagnostic? {
    for server in cluster.servers {
      if let state = states[server.host], let refusal = hostLayoutRefusal(server, .server, state) {
        return refusal
      }
    }
    return nil
  }

  /// Checks a single host, and returns an error if it has an unsupported layout or an unexpected data directory.
  package func hostLayoutRefusal(
    _ member: K3sCluster.Member, _ role: K3sNodeRole, _ state: K3sHostState
  ) -> Diagnostic? {
    state.unsupportedLayout(of: member, role)
      ?? state.dataDirectoryConflict(
        of: member, role, declared: cluster.dataDirectory(of: member.host, role),
        declaredDirectories[member.host])
  }

  /// Returns an error if the node or any server in its cluster has an unsupported layout.
  package func unsupportedLayout(
    for member: K3sCluster.Member, _ role: K3sNodeRole, _ state: K3sHostState
  ) -> Diagnostic? {
    hostLayoutRefusal(member, role, state) ?? unsupportedLayout
  }
}
