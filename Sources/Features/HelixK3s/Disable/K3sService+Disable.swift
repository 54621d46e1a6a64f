import HelixCluster
import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

/// The effects of starting a server with new entries of `disable`.
extension K3sService {
  package func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    newlyDisabled(&facts).map { FactQuery(ComponentObjects.fact(of: $0), on: node.host) }
  }

  /// Returns the removals that the plan does not show for another server yet, and their snapshot.
  func componentRemovals(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    let components: [String] = newlyDisabled(&facts).filter { component in
      removalAddresses(of: component).allSatisfy { facts.changing($0) == nil }
    }
    guard !components.isEmpty, try startsK3s(&facts) else { return [] }
    let removals: [ComponentRemoval] = components.compactMap {
      ComponentRemoval(of: $0, on: node, &facts)
    }
    let destructive: [String] = removals.filter(\.mayDeleteUserObjects).map(\.component)
    let snapshot: [any Resource] =
      destructive.isEmpty ? [] : [ComponentSnapshot(node: node, components: destructive)]
    return snapshot + removals
  }

  /// Returns the dependencies on those resources, which may belong to any server.
  func removalDependencies(_ facts: inout FactReader) -> [Dependency] {
    let removals: [ResourceAddress] = newlyDisabled(&facts).flatMap(removalAddresses)
    guard !removals.isEmpty else { return [] }
    let snapshots: [ResourceAddress] = node.cluster.servers.map {
      ResourceAddress(host: $0.host, kind: ComponentSnapshot.kind)
    }
    return Dependency.on(snapshots, .succeededIfChanged)
      + Dependency.on(snapshots + removals, .planned)
  }

  private func removalAddresses(of component: String) -> [ResourceAddress] {
    node.cluster.servers.map { ComponentRemoval.address(of: component, on: $0.host) }
  }

  private func startsK3s(_ facts: inout FactReader) throws(Diagnostic) -> Bool {
    guard case .change(let change) = try compare(&facts) else { return false }
    let isRunning: Bool = try node.plannedState(&facts).unit(.server).isRunning
    // Canary steps identify the change as a restart, because no other change has them.
    return change.canarySteps != nil || !isRunning
  }

  /// Returns the entries that the server has at its next start, but did not have at its last.
  ///
  /// A server that has never run has no manifests, and so deletes nothing. The comparison reports unreadable facts.
  private func newlyDisabled(_ facts: inout FactReader) -> [String] {
    guard node.role == .server, let state = try? facts.read(K3sHostState.fact, on: node.host),
      state.serverCA != nil, let installed = try? EffectiveSettings.read(node, &facts),
      let clusterState = try? ClusterState.read(node, &facts), clusterState.ca != nil
    else { return [] }
    // The files differ from the Node's arguments after an interrupted run, or an edit on the host.
    let started: K3sSettings? = K3sSettings(nodeArguments: clusterState.nodes[node.name]?.arguments)
    let before: [String] = (started ?? installed.all)["disable"]?.items ?? []
    let after: K3sSettings = installed.migrated(to: node.cluster.settings(of: node.host, .server))
      .all
    return Set(after["disable"]?.items ?? []).subtracting(before + [""]).sorted()
  }
}
