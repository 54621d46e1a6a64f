/// The paths that k3s and its official installer use, so that either tool can adopt a node from the other.
package enum K3sPaths {
  /// The marker that a failover writes, which names the active site.
  package static let movedMarker = "/etc/rancher/helix-moved"
  package static let binary = "/usr/local/bin/k3s"
  /// The tokens that the cluster has had since its first rotation, kept to decrypt older snapshots.
  package static let keptTokens = "/var/lib/helix-infra/k3s-tokens"
  /// The hashes of the cluster's successive CAs, oldest first, recorded since its first CA rotation.
  package static let authorities = "/var/lib/helix-infra/k3s-authorities"
  /// Marks a node whose certificates were rotated.
  ///
  /// File age does not prove a rotation, because an agent rewrites its certificates at every start
  /// (k3s pkg/agent/config/config.go, `get`).
  package static let rotatedCertificates = "/run/helix-infra-certificates"
  package static let config = "/etc/rancher/k3s/config.yaml"
  /// The user's drop-in files, which override the config in the order of their names.
  package static let configDirectory = "/etc/rancher/k3s/config.yaml.d"
  package static let registries = "/etc/rancher/k3s/registries.yaml"
  /// The variables of `k3s.environment`.
  package static let declaredEnvironment = "/etc/rancher/k3s/helix-infra.env"
  package static let token = "/etc/rancher/k3s/token"
  package static let kubeconfig = "/etc/rancher/k3s/k3s.yaml"
  package static let nodePassword = "/etc/rancher/node/password"

  /// A drop-in that prevents systemd from restarting a server that is being removed from the cluster.
  package static let noRestart = "/run/systemd/system/k3s.service.d/helix-leaves.conf"
  package static let killScript = "/usr/local/bin/k3s-killall.sh"

  /// Returns the path at which a new version of a file is staged until k3s restarts.
  package static func stagedPath(_ path: String) -> String { "\(path).next" }

  package static func unit(_ role: K3sNodeRole) -> String {
    "/etc/systemd/system/\(role.service).service"
  }

  package static func environment(_ role: K3sNodeRole) -> String { "\(unit(role)).env" }

  /// Returns whether a path is an environment file to which helix-infra or the k3s installer writes secrets.
  ///
  /// The installer's file has `K3S_TOKEN`, and its unit is `k3s` or `k3s-NAME` (k3s install.sh, `create_env_file`).
  package static func isSecretEnvironment(_ path: String) -> Bool {
    path == declaredEnvironment
      || path.hasPrefix("/etc/systemd/system/k3s") && path.hasSuffix(".service.env")
  }

  /// Returns the drop-in that adds `declaredEnvironment` to a service; it sorts late, because the last value wins.
  package static func environmentDropIn(_ service: String) -> String {
    "/etc/systemd/system/\(service).service.d/zz-helix-infra-environment.conf"
  }

  package static func uninstallScript(_ role: K3sNodeRole) -> String {
    "/usr/local/bin/\(role.service)-uninstall.sh"
  }
}
