/// The directory in which k3s stores the data of a node, which the `data-dir` setting selects.
///
/// The kubelet's directory does not depend on it (k3s pkg/agent/config/config.go, `RootDir`).
package struct K3sDataDirectory: Sendable, Hashable {
  package static let key = "data-dir"
  package static let standard = K3sDataDirectory(path: "/var/lib/rancher/k3s")
  /// The directory as a shell variable, for scripts that are shared by all nodes and source data-dir.sh.
  package static let onHost = K3sDataDirectory(path: #""$helix_data""#)

  package let path: String

  private init(path: String) { self.path = path }

  /// Creates the directory for a value of the setting, without repeated and trailing slashes.
  package init(_ setting: String) {
    path =
      (setting.hasPrefix("/") ? "/" : "") + setting.split(separator: "/").joined(separator: "/")
  }

  /// The reason that the path is invalid; nil if it is valid.
  ///
  /// The kill and uninstall scripts contain the path unquoted, and compare it with the text of /proc/self/mounts.
  package var problem: String? {
    guard path.hasPrefix("/") else { return "it must be an absolute path" }
    let names = path.split(separator: "/")
    if names.isEmpty { return "it must not be the root directory" }
    if names.contains(".") || names.contains("..") { return "it must not contain \".\" or \"..\"" }
    let isPlain = path.wholeMatch(of: /[A-Za-z0-9._\/-]+/.matchingSemantics(.unicodeScalar)) != nil
    return isPlain
      ? nil : "it may contain only ASCII letters, digits, \".\", \"_\", \"-\" and \"/\""
  }

  /// The directory with the cluster's identity, datastore and snapshots.
  package var server: String { "\(path)/server" }
  /// The token that a server uses, always in the full form.
  package var serverToken: String { "\(server)/token" }
  /// A link to the server's token, unless agents have their own (k3s pkg/server/server.go, `printTokens`).
  package var agentToken: String { "\(server)/agent-token" }
  package var tls: String { "\(server)/tls" }
  package var serverCA: String { "\(tls)/server-ca.crt" }
  /// The keys with which a server encrypts Secrets.
  package var secretsKey: String { "\(server)/cred/encryption-config.json" }
  package var secretsState: String { "\(server)/cred/encryption-state.json" }
  package var database: String { "\(server)/db" }
  package var etcd: String { "\(database)/etcd" }
  package var etcdMember: String { "\(etcd)/member" }
  package var images: String { "\(path)/agent/images" }
  package var agentCA: String { "\(path)/agent/server-ca.crt" }
  /// The kubeconfig with which an agent queries its own node.
  package var kubeletConfig: String { "\(path)/agent/kubelet.kubeconfig" }
}
