/// The k3s data directory of a node, configured by `data-dir`.
///
/// The kubelet's directory does not depend on this setting (k3s pkg/agent/config/config.go, `RootDir`).
package struct K3sDataDirectory: Sendable, Hashable {
  package static let key = "data-dir"
  package static let standard = K3sDataDirectory(path: "/var/lib/rancher/k3s")
  /// The directory as a shell variable, for use in scripts shared by all nodes.
  ///
  /// A script must source data-dir.sh to define the variable.
  package static let shellVariable = K3sDataDirectory(path: #""$helix_data""#)

  package let path: String

  private init(path: String) { self.path = path }

  /// Normalizes a `data-dir` value by removing repeated and trailing slashes.
  package init(_ setting: String) {
    path =
      (setting.hasPrefix("/") ? "/" : "") + setting.split(separator: "/").joined(separator: "/")
  }

  /// The reason that the path is invalid; nil if it is valid.
  ///
  /// The rules are strict because the kill and uninstall scripts use the path unquoted, and compare it literally with
  /// /proc/self/mounts.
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
  /// The path of the server's token file, which always contains the token in its full format.
  package var serverToken: String { "\(server)/token" }
  /// The path of the agent token file.
  ///
  /// Without a separate agent token, this is a symlink to the server token (k3s pkg/server/server.go, `printTokens`).
  package var agentToken: String { "\(server)/agent-token" }
  package var tls: String { "\(server)/tls" }
  package var serverCA: String { "\(tls)/server-ca.crt" }
  /// The path of the file containing the encryption keys for Secrets.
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
