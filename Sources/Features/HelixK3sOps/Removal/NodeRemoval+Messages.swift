import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

// MARK: - Refusals

extension NodeRemoval {
  private var place: Diagnostic.Place {
    .host(leavingNode.host, address: leavingNode.inventoryNode?.member.address)
  }

  func stillRunningError(_ failure: Diagnostic?) -> Diagnostic {
    Diagnostic(
      "k3s is still running on \(name), and helix-infra cannot stop it",
      reason: failure?.summary ?? "the node is not in the inventory",
      remedy: "stop k3s on that host and wait until the node is NotReady, or "
        + (failure == nil ? "add it to the inventory" : "make the host reachable"), at: place)
  }

  var noQuorumError: Diagnostic {
    Diagnostic(
      "cannot remove \(name): etcd would not have quorum",
      reason: "etcd has two voting members and needs both, but they are not both healthy",
      remedy: "restore both servers; or power off \(name) permanently, then run:"
        + " \(.apply(lost: [name]))", at: place)
  }

  var noRemainingServerError: Diagnostic {
    Diagnostic(
      "none of the remaining servers of cluster \(cluster.name) is responding",
      reason: "deleting a node requires the Kubernetes API and etcd quorum",
      remedy: "bring the other servers back online first", at: place)
  }

  var alreadyDeletedDeferral: Diagnostic {
    Diagnostic(
      "node \"\(name)\" does not exist in cluster \(cluster.name)",
      reason: "it was already deleted, or the name is misspelt",
      remedy: "omit --lost \(name); list the nodes with: \(.status)")
  }

  /// Returns the error for a host name that is also the name of another node in the cluster.
  func ambiguousNameError(_ clusterState: ClusterState) -> Diagnostic? {
    guard let other = leavingNode.hostArgument?.lowercased(),
      clusterState.nodes[other] != nil || clusterState.orphanedMembers.contains(other)
    else { return nil }
    return Diagnostic(
      "\"\(other)\" is ambiguous",
      reason: "it is the host of node \(name), and also the name of another node in the cluster",
      remedy: "to remove the host's node, use the name \(name); to remove the other node, first"
        + " rename the host in the inventory", at: place)
  }

  func unknownNodeError(_ clusterState: ClusterState) -> Diagnostic {
    let known = cluster.members.map(\.nodeName) + clusterState.nodes.keys.sorted()
    return Diagnostic(
      "node \"\(name)\" does not exist in cluster \(cluster.name)",
      remedy: suggestion(for: name, among: known) ?? "list the nodes with: \(.status)")
  }
}

// MARK: - The description in the plan

extension NodeRemoval {
  func fields(_ found: Findings) -> [FieldChange] {
    let live = found.liveNode
    return [
      live.map { FieldChange("node", before: $0.isReady ? "ready" : "not ready") },
      found.isEtcdMember
        ? FieldChange(
          "etcd",
          before: (live?.isVoter == false ? "learner" : "voting member")
            + (live == nil ? " without a Node object" : ""))
        : nil,
      found.nodeToUninstall.map { _ in FieldChange("k3s", before: "installed") },
    ].compactMap(\.self) + found.volumes.fields
  }

  func disruption(_ found: Findings, _ clusterState: ClusterState) -> String? {
    let data = leavingNode.inventoryNode?.role == .server ? "k3s, its snapshots" : "k3s"
    let remaining = clusterState.tracker.votes.voters.count {
      !previouslyRemovedNodes.contains($0) && $0 != name
    }
    let parts = [
      found.drain?.disruption,
      found.isEtcdMember
        ? "leaves etcd with \(remaining) voting member\(remaining == 1 ? "" : "s")" : nil,
      found.nodeToUninstall.map { _ in
        "deletes \(data) and the local volumes on \(leavingNode.host)"
      },
    ].compactMap(\.self)
    return found.volumes.disruption(after: parts.isEmpty ? nil : parts.joined(separator: ", "))
  }

  func warnings(_ state: K3sHostState?) -> [Diagnostic] {
    var warnings: [Diagnostic] = []
    if state == nil, !isLost {
      warnings.append(
        Diagnostic(
          "k3s remains installed on \(name)", reason: "the host is unreachable",
          remedy: "before the host is used again, "
            + (leavingNode.inventoryNode?.role ?? .agent).uninstallAdvice, severity: .warning))
    }
    guard let node = leavingNode.inventoryNode else { return warnings }
    if cluster.rollout.hasHooks {
      warnings.append(
        Diagnostic(
          "rollout hooks do not run for the removal of \(name)",
          reason: "the node does not return, so no after hook would undo the before hooks",
          remedy: "remove the node from load balancers and storage manually", severity: .warning))
    }
    warnings.append(
      Diagnostic(
        "\(node.host) is still in the inventory",
        reason: "the next apply would add it to the cluster again",
        remedy: "delete it from the inventory after the removal", severity: .warning))
    if cluster.endpoint == nil, cluster.kubeconfig != nil, node.host == cluster.servers.first?.host
    {
      warnings.append(
        Diagnostic(
          "the kubeconfig has the address of \(node.host)",
          reason: "kubectl cannot connect after the removal",
          remedy: "after you delete the host from the inventory, update the kubeconfig: \(.apply)",
          severity: .warning))
    }
    if cluster.endpoint == node.member.address {
      warnings.append(
        Diagnostic(
          "k3s.endpoint is the address of \(node.host)",
          reason: "nodes and the kubeconfig would keep using that address",
          remedy: "set k3s.endpoint to the address of a remaining server or a load balancer",
          severity: .warning))
    }
    return warnings
  }
}
