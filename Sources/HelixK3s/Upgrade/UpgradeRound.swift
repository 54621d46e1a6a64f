package import HelixModel
package import HelixPlan
import HelixSpec

/// The version that one run installs over SSH, and the members that it upgrades; computed once.
///
/// Where the cluster upgrades itself, it only tells what nodes that join install.
///
/// It looks at the answers of other hosts themselves: were every agent's facts a reliance of every
/// other's, a plan would grow with the square of the agents.
package struct UpgradeRound: Sendable {
  /// What this run installs.
  package let target: K3sVersion
  /// The hop of a ladder that it is; nil when there is nothing to climb.
  let hop: UpgradePath.Hop?
  /// Why no member may go where it is wanted.
  let refusal: Diagnostic?
  /// Members whose running k3s comes to another release, and from which.
  package let changes: [HostName: K3sVersion]
  /// Members that would upgrade to another release if a server answered, servers first.
  let staying: [HostName]
  /// Whether a server has been started with the target, and so may have written to etcd.
  private(set) var hasBegun = false

  package static func read(
    _ cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> UpgradeRound {
    let clusterState = try ClusterState.read(cluster, &facts)
    return try facts.shared(UpgradeRound.self) { (facts) throws(Diagnostic) in
      UpgradeRound(Members(clusterState: clusterState, observation: facts.observation))
    }
  }

  private init(_ members: Members) {
    let cluster = members.clusterState.cluster
    guard cluster.upgradesOverSSH else {
      (target, hop, refusal) = (members.releaseOfServers ?? cluster.version.value, nil, nil)
      (changes, staying) = ([:], [])
      return
    }
    let way = UpgradePath.next(
      servers: members.releases(.server), agents: members.releases(.agent), wanted: cluster.version,
      by: .inventory(through: cluster.upgrade?.through ?? []))
    switch way {
    case .arrived: (target, hop, refusal) = (cluster.version.value, nil, nil)
    case .hop(let hop): (target, self.hop, refusal) = (hop.to, hop, nil)
    case .refused(let why): (target, hop, refusal) = (cluster.version.value, nil, why)
    }
    guard refusal == nil else {
      (changes, staying) = ([:], [])
      return
    }
    staying = members.staying(without: target)
    changes = members.changes(to: target)
    hasBegun = members.hasServer(with: target)
  }
}

/// The members of the cluster and what they run, as far as this run was told.
private struct Members {
  let clusterState: ClusterState
  let observation: Observation

  private var cluster: K3sCluster { clusterState.cluster }

  /// The lowest release that a running server runs: whoever joins must not be newer.
  var releaseOfServers: K3sVersion? {
    clusterState.runningServers.compactMap {
      clusterState.nodes[$0.nodeName]?.version ?? installed($0)
    }.min()
  }

  /// The file counts as well, since a node reports its release a while after it has started.
  func hasServer(with release: K3sVersion) -> Bool {
    cluster.servers.contains { server in
      clusterState.nodes[server.nodeName]?.version == release
        || isMember(server, .server) && installed(server) == release
    }
  }

  /// What nodes run: by the cluster's word, unless an older file lies on the host.
  func releases(_ role: K3sNodeRole) -> [UpgradePath.NodeRelease] {
    cluster.members(role).compactMap { member in
      let running = clusterState.nodes[member.nodeName]?.version
      let installed = isMember(member, role) ? installed(member) : nil
      return [running, installed].compactMap(\.self).min().map {
        UpgradePath.NodeRelease(member.nodeName, $0)
      }
    }
  }

  /// Members that run k3s and are to run another release of it.
  func changes(to target: K3sVersion) -> [HostName: K3sVersion] {
    var changes: [HostName: K3sVersion] = [:]
    for role in K3sNodeRole.allCases {
      for member in cluster.members(role) where isMember(member, role) {
        changes[member.host] = release(of: member, role, unlike: target)
      }
    }
    return changes
  }

  /// Members that have another release while nobody answers: no snapshot could be saved of such a
  /// cluster, and no node of it drained.
  func staying(without target: K3sVersion) -> [HostName] {
    guard clusterState.isStopped else { return [] }
    return K3sNodeRole.allCases.flatMap { role in
      cluster.members(role).filter { isMember($0, role) && (installed($0) ?? target) != target }
        .map(\.host)
    }
  }

  /// What a member runs until it is restarted, unless that is the target already.
  private func release(
    of member: K3sCluster.Member, _ role: K3sNodeRole, unlike target: K3sVersion
  ) -> K3sVersion? {
    guard let state = observation.value(of: K3sHostState.fact, on: member.host),
      let installed = installed(member),
      state.unit(role).isActive || state.unit(role).isStarting
    else { return nil }
    let running = clusterState.nodes[member.nodeName]?.version ?? installed
    if installed != target { return clusterState.isStopped ? nil : min(installed, running) }
    // The file was put there by a run that was interrupted before the node was healthy with it.
    let isNew = state.hasUnverifiedFiles || state.newerFiles.contains(K3sPaths.binary)
    return running != target && isNew ? running : nil
  }

  private func isMember(_ member: K3sCluster.Member, _ role: K3sNodeRole) -> Bool {
    observation.value(of: K3sHostState.fact, on: member.host).map {
      clusterState.isMember(role, $0)
    } ?? false
  }

  private func installed(_ member: K3sCluster.Member) -> K3sVersion? {
    observation.value(of: InstalledBinary.fact, on: member.host)?.flatMap(\.version)
  }
}
