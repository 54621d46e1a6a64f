import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Points a node's config at a server that stays, before the one it names leaves.
///
/// A node that runs does not look at it; one that is restarted would not find the cluster.
struct K3sServerURL: Resource {
  let node: K3sNode
  let leaving: [String]

  var address: ResourceAddress { node.address("k3s-server-url") }

  var requiredFacts: [FactQuery] {
    node.cluster.facts.clusterState + [FactQuery(InstalledConfig.fact, on: node.host)]
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let config = try facts.read(InstalledConfig.fact, on: node.host)
    let url = config.text.flatMap(K3sConfigReader.read)?["server"]?.texts.first
    guard let url,
      let gone = node.cluster.servers.first(where: {
        leaving.contains($0.nodeName) && url.hasPrefix(node.cluster.url($0))
      })
    else { return .unchanged(reason: "its config names no server that leaves") }
    let staying = try ClusterState.read(node.cluster, &facts).runningServers.filter {
      !leaving.contains($0.nodeName) && $0.host != node.host
    }
    guard let server = staying.first else {
      return .unchanged(reason: "there is no other server that it could name")
    }
    let other = node.cluster.url(server)
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("server", before: url, after: other)],
        reason: "\(gone.host) leaves the cluster",
        steps: [
          step(
            "write", "let \(node.host) join through \(server.host)", on: node.host,
            run: script(other))
        ]))
  }

  /// The file keeps its date, or k3s would seem to have yet to take it up.
  private func script(_ url: String) -> String {
    """
    set -e
    umask 077
    awk -v url=\(shellQuoted(yamlScalar(url))) '
      /^["\\047]?server["\\047]?[ \\t]*:/ { print "server: " url; next } { print }' \\
      \(K3sPaths.config) >\(K3sPaths.config).new
    touch -r \(K3sPaths.config) \(K3sPaths.config).new
    mv -f \(K3sPaths.config).new \(K3sPaths.config)
    """
  }
}
