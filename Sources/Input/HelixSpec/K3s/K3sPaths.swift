/// The paths of k3s files on a node.
///
/// helix-infra uses the same paths as the official installer, so that each tool can adopt the other's nodes.
package enum K3sPaths {
  /// The marker file in which a failover records the name of the active site.
  package static let movedMarker = "/etc/rancher/helix-moved"
  package static let binary = "/usr/local/bin/k3s"
  /// The file that lists all cluster tokens since the first token rotation, which are needed to decrypt older
  /// snapshots.
  package static let tokenHistory = "/var/lib/helix-infra/k3s-tokens"
  /// The hashes of the cluster's successive CAs, oldest first, recorded since its first CA rotation.
  package static let caHashHistory = "/var/lib/helix-infra/k3s-authorities"
  /// The marker file that records a rotation of the node's certificates.
  ///
  /// The age of the certificate files does not prove a rotation, because an agent rewrites its certificates at every
  /// start (k3s pkg/agent/config/config.go, `get`).
  package static let certificateRotationMarker = "/run/helix-infra-certificates"
  package static let config = "/etc/rancher/k3s/config.yaml"
  /// The user's drop-in files, which override the config in the order of their names.
  package static let configDirectory = "/etc/rancher/k3s/config.yaml.d"
  package static let registries = "/etc/rancher/k3s/registries.yaml"
  /// The environment file that contains the `k3s.environment` variables.
  package static let declaredEnvironment = "/etc/rancher/k3s/helix-infra.env"
  package static let token = "/etc/rancher/k3s/token"
  package static let kubeconfig = "/etc/rancher/k3s/k3s.yaml"
  package static let nodePassword = "/etc/rancher/node/password"

  /// A drop-in that prevents systemd from restarting a server that is being removed from the cluster.
  package static let noRestartDropIn = "/run/systemd/system/k3s.service.d/helix-leaves.conf"
  package static let killScript = "/usr/local/bin/k3s-killall.sh"

  /// Returns the path at which a new version of a file is staged until k3s restarts.
  package static func stagedPath(_ path: String) -> String { "\(path).next" }

  package static func unit(_ role: K3sNodeRole) -> String {
    "/etc/systemd/system/\(role.service).service"
  }

  package static func environment(_ role: K3sNodeRole) -> String { "\(unit(role)).env" }

  /// Returns whether a path is an environment file to which helix-infra or the k3s installer writes secrets.
  ///
  /// The installer writes `K3S_TOKEN` to the environment file of a unit named `k3s` or `k3s-NAME`
  /// (k3s install.sh, `create_env_file`).
  package static func isSecretEnvironment(_ path: String) -> Bool {
    path == declaredEnvironment
      || path.hasPrefix("/etc/systemd/system/k3s") && path.hasSuffix(".service.env")
  }

  /// Returns the path of the systemd drop-in that adds `declaredEnvironment` to a service.
  ///
  /// The name starts with `zz-`, because later drop-ins take precedence.
  package static func environmentDropIn(_ service: String) -> String {
    "/etc/systemd/system/\(service).service.d/zz-helix-infra-environment.conf"
  }

  package static func uninstallScript(_ role: K3sNodeRole) -> String {
    "/usr/local/bin/\(role.service)-uninstall.sh"
  }
}
