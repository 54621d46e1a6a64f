import HelixCluster
import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Uninstalls k3s from one host.
struct Uninstallation: Resource {
  let node: K3sNode
  let after: [ResourceAddress]

  private var cluster: K3sCluster { node.cluster }
  private var host: HostName { node.host }
  private var role: K3sNodeRole { node.role }
  var address: ResourceAddress { ResourceAddress(host: host, kind: K3sResourceType.removal) }
  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState
      + [FactQuery(K3sHostState.fact, on: host), FactQuery(InstalledBinary.fact, on: host)]
      + [FactQuery(BlockingMounts.fact, on: host)] + cluster.volumeQueries
  }

  func outcome(
    whenUnreachable failure: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    .refused(
      Diagnostic(
        "cannot uninstall k3s: \(host) is unreachable",
        reason: failure.summary,
        remedy:
          "bring the host back online or, if it is permanently lost, skip it with --lost \(host)",
        at: .host(host, address: nil)))
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try facts.read(K3sHostState.fact, on: host)
    guard try facts.read(InstalledBinary.fact, on: host) != nil || state.hasK3s else {
      return .unchanged(reason: "k3s is not installed")
    }
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    if let layout = clusterState.unsupportedLayout(for: node.member, role, state) {
      return .refused(layout)
    }
    if case .inconsistent(let diagnostic) = clusterState.status { return .refused(diagnostic) }
    if let foreign = clusterState.foreignClusterError(of: host, state) { return .refused(foreign) }
    if let mounts = try BlockingMounts(on: node, &facts) { return .refused(mounts.refusal) }
    let volumes = try volumeImpact(clusterState, &facts)
    let marker: [Instruction] =
      role == .server ? [ResetMarker.write(for: cluster.name, ca: clusterState.ca)] : []
    let data = role == .server ? "the cluster's data, its snapshots" : "k3s"
    var change = ResourceChange(
      .delete, fields: [FieldChange("k3s", before: "installed")] + volumes.fields,
      reason: "cluster \(cluster.name) is being reset",
      disruption: volumes.disruption(after: "deletes \(data) and the local volumes on \(host)"),
      steps: [
        step(
          ResetCluster.uninstallStepName, "uninstall k3s on \(host)", on: host,
          [NodeScripts.uninstallInstruction(role, cleanup: NetworkCleanup(node))] + marker)
      ])
    (change.losses, change.isLossRequested) = (volumes.dataLosses, true)
    return .change(change)
  }

  /// Returns the volumes affected by the uninstall on this host.
  ///
  /// The first running server also reports the volumes that no other host reports.
  private func volumeImpact(
    _ clusterState: ClusterState, _ facts: inout FactReader
  ) throws(Diagnostic) -> VolumeImpact {
    guard let volumes = try clusterState.volumes(&facts) else { return .unknown }
    var losses = volumes.localLosses(on: [node.name], disk: .uninstalled(node.dataDirectory))
    if clusterState.runningServers.first?.host == host {
      let installed = cluster.members.filter {
        facts.observation.value(of: K3sHostState.fact, on: $0.host)?.hasK3s == true
      }
      losses += volumes.lossesFromReset(outside: installed.map(\.nodeName))
    }
    return VolumeImpact(losses)
  }
}

extension VolumeLoss.Disk {
  /// Returns the effect of uninstalling k3s on a host's disk; see uninstall-node.sh.
  static func uninstalled(_ data: K3sDataDirectory) -> Self {
    let standard = K3sDataDirectory.standard.path
    let own = data == .standard ? [standard] : ["\(data.path)/storage", "\(standard)/storage"]
    return .cleaned(own + ["/var/lib/kubelet"])
  }
}
