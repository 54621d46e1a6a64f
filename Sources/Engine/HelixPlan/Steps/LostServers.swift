package import HelixModel

/// The suggested fixes for servers that may be permanently lost.
package enum LostServers {
  /// Returns the fix to suggest if the remaining servers have quorum.
  package static func removalRemedy(of servers: [String]) -> Remedy {
    "\(permanentLossClause(servers)), remove \(servers.count == 1 ? "it" : "them") from the cluster:"
      + " \(.apply(lost: servers))"
  }

  /// Returns the fix to suggest if etcd has no quorum without the lost servers.
  package static func recoveryRemedy(from servers: [String]) -> Remedy {
    "\(permanentLossClause(servers)), recover etcd from a remaining server, which loses any writes that this server"
      + " has not received: \(.apply(lost: servers))"
  }

  private static func permanentLossClause(_ servers: [String]) -> String {
    "if \(servers.joined(separator: ", ")) \(servers.count == 1 ? "is" : "are") permanently lost"
  }
}
