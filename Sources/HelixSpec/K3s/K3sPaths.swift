/// Where k3s and its official installer keep things, so that either tool can take over from the other.
package enum K3sPaths {
  /// Left by a failover: names the site that has the cluster now.
  package static let moved = "/etc/rancher/helix-moved"
  package static let binary = "/usr/local/bin/k3s"
  /// The tokens that the cluster has had since the first was changed, for the snapshots that they open.
  package static let keptTokens = "/var/lib/helix-infra/k3s-tokens"
  /// The hashes of the certificate authorities that the cluster has had since the first were replaced, in order.
  package static let authorities = "/var/lib/helix-infra/k3s-authorities"
  /// Marks a node whose certificates were rotated.
  ///
  /// Their age is no evidence: an agent writes them at every start
  /// (k3s pkg/agent/config/config.go, `get`).
  package static let rotatedCertificates = "/run/helix-infra-certificates"
  package static let config = "/etc/rancher/k3s/config.yaml"
  /// Files laid over the config by name; they belong to the user.
  package static let configFolder = "/etc/rancher/k3s/config.yaml.d"
  package static let registries = "/etc/rancher/k3s/registries.yaml"
  package static let token = "/etc/rancher/k3s/token"
  package static let kubeconfig = "/etc/rancher/k3s/k3s.yaml"
  package static let nodePassword = "/etc/rancher/node/password"

  package static let data = "/var/lib/rancher/k3s"
  /// The cluster's identity, its datastore and its snapshots.
  package static let server = "\(data)/server"
  /// The token a server lives with, in the full form, whatever form it was given.
  package static let serverToken = "\(server)/token"
  /// A link to the server's token, unless agents have their own (k3s pkg/server/server.go, `printTokens`).
  package static let agentToken = "\(server)/agent-token"
  package static let serverCA = "\(server)/tls/server-ca.crt"
  /// With which keys a server encrypts Secrets.
  package static let secretsKey = "\(server)/cred/encryption-config.json"
  package static let secretsState = "\(server)/cred/encryption-state.json"
  package static let images = "\(data)/agent/images"
  package static let agentCA = "\(data)/agent/server-ca.crt"
  package static let database = "\(server)/db"
  package static let etcd = "\(database)/etcd"
  package static let etcdMember = "\(etcd)/member"

  /// With it an agent asks about its own node.
  package static let kubeletConfig = "\(data)/agent/kubelet.kubeconfig"

  /// Keeps a server that leaves the cluster from starting again by itself.
  package static let noRestart = "/run/systemd/system/k3s.service.d/helix-leaves.conf"
  package static let killScript = "/usr/local/bin/k3s-killall.sh"

  /// Where a file of a running k3s waits for the restart that takes it up.
  package static func next(_ path: String) -> String { "\(path).next" }

  package static func unit(_ role: K3sNodeRole) -> String {
    "/etc/systemd/system/\(role.service).service"
  }

  package static func environment(_ role: K3sNodeRole) -> String { "\(unit(role)).env" }

  package static func uninstallScript(_ role: K3sNodeRole) -> String {
    "/usr/local/bin/\(role.service)-uninstall.sh"
  }
}
