package import HelixModel
import HelixPlan
import HelixSpec

/// A node's cluster membership status.
package enum NodeMembership: Sendable, Hashable {
  /// The node is the first server, and initialises a new cluster.
  case initialise
  /// The node still has to join the cluster.
  case join(JoinPoint)
  /// The node is already a member, according to the data on its disk.
  case member(JoinConfig)

  /// The join setting in the config file: `cluster-init` or `server`.
  package enum JoinConfig: Sendable, Hashable {
    case clusterInit
    case server(url: String)
    /// No join setting, used by a server whose datastore has no peers.
    case standalone
  }

  package var joinConfig: JoinConfig {
    switch self {
    case .initialise: .clusterInit
    case .join(let point): .server(url: point.url)
    case .member(let joinConfig): joinConfig
    }
  }

  package var isMember: Bool { if case .member = self { true } else { false } }

  /// The server through which a new node joins, including the CA hash for the node's token file.
  package var joinPoint: JoinPoint? { if case .join(let point) = self { point } else { nil } }
}

/// A server through which a node joins.
package struct JoinPoint: Sendable, Hashable {
  package enum Identity: Sendable, Hashable {
    case known(String)
    /// This plan creates the cluster, so the CA hash is known only during the apply.
    case learned

    package static let name = LearnedName("cluster-ca-hash")
  }

  package var server: HostName
  package var url: String
  package var identity: Identity
}

extension ClusterState {
  /// Returns whether a server can rejoin with its existing Node object after losing only its etcd data.
  ///
  /// This happens after a restore and in `node rejoin`, while the server's pods keep running. If the Node were deleted,
  /// Kubernetes would force-delete its pods after 40 s (pkg/controller/podgc) and allocate a new pod network. The
  /// native k3s restore also keeps Node objects.
  package func canReuseNodeObject(of node: K3sNode, _ state: K3sHostState, _ machine: MachineFacts)
    -> Bool
  {
    guard node.role == .server, state.serverCA.map(isClusterCA) == true, !machine.machineID.isEmpty,
      let live = nodes[node.name], live.machineID == machine.machineID,
      let members = tracker.votes.members
    else { return false }
    // A learner, or an etcd member whose name matches no Node, can only be removed by deleting the Node.
    return members.isSubset(of: nodes.keys) && !tracker.votes.learners.contains(node.name)
  }
}
