package import HelixModel

/// Gathers all facts about the cluster's nodes with a single `kubectl get nodes` call.
package enum NodeQuery {
  /// The script that evaluates the JSONPath templates of several facts against one node list.
  ///
  /// Facts pass it as their `batchScript` argument. For each fact, it prints the template's output followed by the
  /// marker `answered`. If the API does not return the list, it prints the marker `silent`.
  package static let program: Script = .nodesQuery
}
