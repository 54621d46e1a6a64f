package import HelixModel
import HelixPlan
import HelixSpec

/// A node's relation to its cluster.
package enum NodeMembership: Sendable, Hashable {
  /// The one server that initialises a new cluster.
  case initialise
  /// Not in the cluster yet.
  case join(JoinPoint)
  /// Already a member, according to the data on its disk.
  case member(JoinConfig)

  /// The join setting in the config file: `cluster-init` or `server`.
  package enum JoinConfig: Sendable, Hashable {
    case clusterInit
    case server(url: String)
    /// Neither setting, for a server whose datastore has no peers.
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

  /// The join point of a new node, whose identity goes into the token file.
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
  var url: String
  package var identity: Identity
}

extension ClusterState {
  /// Returns whether a server that has lost only its etcd data, as after a restore, rejoins with its existing Node.
  ///
  /// Its pods are still running. Kubernetes force-deletes the pods of a Node that is missing for 40 s
  /// (pkg/controller/podgc), and allocates a pod network again for a new one. k3s's own restore keeps the Nodes too.
  package func keepsNode(of node: K3sNode, _ state: K3sHostState, _ machine: MachineFacts) -> Bool {
    guard node.role == .server, state.serverCA.map(isClusterCA) == true, !machine.machineID.isEmpty,
      let live = nodes[node.name], live.machineID == machine.machineID,
      // With an old address on its Node, k3s can exit in its network policy controller (k3s-io/k3s#12844).
      machine.addresses.isEmpty || live.addresses.allSatisfy(machine.addresses.contains),
      let members = tracker.votes.members
    else { return false }
    // Only the deletion of the Node removes a learner, or a member that is not named after it.
    return members.isSubset(of: nodes.keys) && !tracker.votes.learners.contains(node.name)
  }
}

extension ClusterState {
  /// Returns whether a server has cluster data but k3s is not active on it.
  package func isStopped(_ server: HostName) -> Bool {
    guard let state = states[server] else { return false }
    return !state.unit(.server).isActive && state.datastore != nil
  }
}
