import HelixModel
import HelixSpec

/// Rewrites a server's admin kubeconfig for remote use, with the cluster's external address and name.
package struct KubeconfigRewrite: Sendable, Hashable {
  /// The external address of the API, such as `https://192.0.2.1:6443`.
  package var server: String
  /// The name of the cluster, context and user entries.
  package var name: String

  package init(server: String, name: String) {
    self.server = server
    self.name = name
  }

  /// The script that prints the rewritten file.
  ///
  /// The original entries are named `default` unless `write-kubeconfig-name` is set (k3s 469d009fb,
  /// pkg/clientaccess/kubeconfig.go).
  package var script: String {
    let quoted = Self.escapedForSed(yamlText(name))
    let expressions =
      [#"s|^\( *server:\) .*|\1 \#(Self.escapedForSed(server))|"#]
      + ["name", "cluster", "user", "current-context"].map { key in
        #"s|^\([ -]*\#(key):\) [^{].*|\1 \#(quoted)|"#
      }
    return "sed "
      + expressions.map { "-e " + shellQuoted($0) }.joined(separator: " \\\n  ")
      + " \(K3sPaths.kubeconfig)"
  }

  /// Escapes text for use as the replacement string in sed's `s|…|…|`.
  private static func escapedForSed(_ text: String) -> String {
    text.map { #"\|&"#.contains($0) ? "\\\($0)" : "\($0)" }.joined()
  }
}
