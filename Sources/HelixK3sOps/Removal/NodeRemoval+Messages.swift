import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

// MARK: - Refusals

extension NodeRemoval {
  private var place: Diagnostic.Place {
    .host(leaving.host, address: leaving.declared?.member.address)
  }

  func stillRunning(_ failure: Diagnostic?) -> Diagnostic {
    Diagnostic(
      "k3s still runs on \(name), and nobody can stop it from here",
      reason: failure?.summary ?? "it is in no inventory",
      remedy: "stop k3s there and wait until the node is not ready, or "
        + (failure == nil ? "add it to the inventory" : "bring the host back"), at: place)
  }

  var noQuorum: Diagnostic {
    Diagnostic(
      "etcd has no quorum to remove \(name)",
      reason: "with two voters it needs both, and they are not both healthy",
      remedy: "bring both back; or switch \(name) off for good, then run: helix-infra apply"
        + " --lost \(name)", at: place)
  }

  var noServerStays: Diagnostic {
    Diagnostic(
      "no server of \(cluster.name) that stays answers",
      reason: "a node is deleted through the cluster's API, and etcd needs a quorum for it",
      remedy: "bring the other servers back first", at: place)
  }

  var alreadyGone: Diagnostic {
    Diagnostic(
      "\(cluster.name) has no node \"\(name)\"",
      reason: "it is deleted already, or its name is misspelt",
      remedy: "leave out --lost \(name); see the nodes with: helix-infra status")
  }

  func unknown(_ clusterState: ClusterState) -> Diagnostic {
    let known = cluster.members.map(\.nodeName) + clusterState.nodes.keys.sorted()
    return Diagnostic(
      "\(cluster.name) has no node \"\(name)\"",
      remedy: suggestion(for: name, among: known) ?? "see its nodes with: helix-infra status")
  }
}

// MARK: - The description in the plan

extension NodeRemoval {
  func fields(_ found: Findings) -> [FieldChange] {
    let live = found.live
    return [
      live.map { FieldChange("node", before: $0.isReady ? "ready" : "not ready") },
      found.isEtcdMember
        ? FieldChange(
          "etcd",
          before: (live?.isVoter == false ? "learner" : "voter")
            + (live == nil ? " without a node" : ""))
        : nil,
      found.installed.map { _ in FieldChange("k3s", before: "installed") },
    ].compactMap(\.self)
  }

  func disruption(_ found: Findings, _ clusterState: ClusterState) -> String? {
    let data = leaving.declared?.role == .server ? "k3s, its snapshots" : "k3s"
    let left = clusterState.tracker.votes.voters.count {
      !removedEarlier.contains($0) && $0 != name
    }
    let parts = [
      found.drain?.disruption,
      found.isEtcdMember ? "leaves etcd with \(left) voter\(left == 1 ? "" : "s")" : nil,
      found.installed.map { _ in "deletes \(data) and the local volumes on \(leaving.host)" },
    ].compactMap(\.self)
    return parts.isEmpty ? nil : parts.joined(separator: ", ")
  }

  func warnings(_ state: K3sHostState?) -> [Diagnostic] {
    var warnings: [Diagnostic] = []
    if state == nil, !isLost {
      warnings.append(
        Diagnostic(
          "k3s stays installed on \(name)", reason: "its machine cannot be reached",
          remedy: "before it is started again, "
            + NodeScripts.uninstalling(leaving.declared?.role ?? .agent), severity: .warning))
    }
    guard let node = leaving.declared else { return warnings }
    if cluster.rollout.hasCommands {
      warnings.append(
        Diagnostic(
          "the commands of turns do not run around the removal of \(name)",
          reason: "it does not come back, so nothing would undo what they do before",
          remedy: "take it out of load balancers and storage yourself", severity: .warning))
    }
    warnings.append(
      Diagnostic(
        "\(node.host) is still in the inventory", reason: "the next apply would let it join again",
        remedy: "take it out of the inventory when it is removed", severity: .warning))
    if cluster.endpoint == node.member.address {
      warnings.append(
        Diagnostic(
          "k3s.endpoint is the address of \(node.host)",
          reason: "nodes and kubeconfig would go on using it",
          remedy: "name the address of a server that stays, or of a load balancer",
          severity: .warning))
    }
    return warnings
  }
}
