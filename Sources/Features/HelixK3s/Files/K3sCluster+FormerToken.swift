package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixSpec

extension K3sCluster {
  /// Returns whether any node still has the old token, or any server still needs a restart to load the new token.
  package func hasNodesWithFormerToken(in rotation: any KeyRotation, _ facts: inout FactReader)
    throws(Diagnostic) -> Bool
  {
    let nodes: [K3sNode] = nodes(at: version.location, for: .rotate(rotation))
    for node in nodes where facts.isReachable(node.host) {
      if case .change(let change) = try K3sToken(node: node).compare(&facts),
        change.action == .update, change.fields.contains(where: { $0.name == "token" })
      {
        return true
      }
      let state = try facts.read(K3sHostState.fact, on: node.host)
      if node.role == .server, state.filesChangedSinceStart.contains(K3sPaths.token) { return true }
    }
    return false
  }
}
