import HelixKubernetes
import HelixModel

/// Answers all facts about the cluster's nodes with one `kubectl get nodes`.
package enum NodeQuery {
  /// The `together` program of facts whose command is a JSONPath template for the list of nodes.
  ///
  /// An answer is the template's lines followed by `answered`, or `silent` if the API does not return the list.
  package static let program: String = program(redacts: true)

  static func program(redacts: Bool) -> String {
    renderScript(
      PackageResources.nodes_query_sh, ["helix_redacts": redacts], using: [.kubectl, .redact])
  }
}
