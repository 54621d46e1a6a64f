import HelixCluster
import HelixModel
import HelixSpec

// MARK: - Node checks

extension HealthChecks {
  /// Returns whether the node is left over from a paused pool whose machines were deleted.
  func isInPausedPool(_ node: StatusReport.Node) -> Bool {
    statusFacts.query.activeTarget != nil && node.pool != nil && node.ready != true
  }

  func nodeProblems(_ node: StatusReport.Node) -> [Diagnostic] {
    guard !isInPausedPool(node) else { return [] }
    if let failure = node.unreachable {
      // Only warn about an unreachable agent if its node is Ready, because then only SSH is failing. Also only warn if
      // the whole cluster is down, which is reported as a separate error.
      let isReady = node.ready ?? (report.status != .running)
      return [node.role == .agent && isReady ? failure.asWarning : failure]
    }
    // A changed address also crashes k3s or isolates its etcd member, so those symptoms are omitted.
    let own =
      changedAddressProblem(node).map { [$0] } ?? [nodeIPProblem(node), membershipProblem(node)]
    return (own + machineProblems(node)).compactMap(\.self).map { problem in
      var placed = problem
      placed.place = problem.place ?? place(node)
      return placed
    }
  }

  /// Returns the first problem that prevents the node from working in the cluster.
  ///
  /// Further problems are omitted, because they would only be symptoms of the first.
  private func membershipProblem(_ node: StatusReport.Node) -> Diagnostic? {
    // Check for a crash loop even in a new cluster, because the first server may crash before it writes any data.
    if let crashLoop = crashLoopProblem(node) { return crashLoop }
    guard report.status != .new else { return nil }
    // Report a name mismatch only once, for the inventory host.
    if let mismatch = statusFacts.clusterState?.nameMismatch(node.name) {
      return node.declared ? mismatch : nil
    }
    if let service = node.service, service.state != "active" {
      return inactiveServiceProblem(node, service)
    }
    if report.status == .running, node.ready == nil {
      return Diagnostic(
        "\(node.name) has not joined the cluster", reason: "the API does not list it as a node",
        remedy: "run \(.plan) to see the changes that the host needs")
    }
    if let problem = etcdMemberProblem(node) ?? apiProblem(node) { return problem }
    guard node.ready == false else { return nil }
    return Diagnostic(
      "node \(node.name) is not ready", reason: node.reason,
      remedy: node.declared
        ? logsOrFirewallRemedy(node)
        : "delete the node if it is permanently lost; to inspect it, run: "
          + kubectl("describe node \(node.name)"))
  }

  private func changedAddressProblem(_ node: StatusReport.Node) -> Diagnostic? {
    guard node.role == .server, let member = member(node),
      let host = statusFacts.hosts[member.host],
      let machine = host.machine,
      let old = host.state?.lostEtcdAddress(machine, node: statusFacts.liveNodes[node.name])
    else { return nil }
    return statusFacts.cluster.changedAddressError(of: member, from: old)
  }

  private func nodeIPProblem(_ node: StatusReport.Node) -> Diagnostic? {
    guard let member = member(node), let host = statusFacts.hosts[member.host],
      let machine = host.machine
    else { return nil }
    return host.state?.missingNodeIP(of: member, node.role == .server ? .server : .agent, machine)
  }

  private func crashLoopProblem(_ node: StatusReport.Node) -> Diagnostic? {
    guard let member = member(node) else { return nil }
    let role: K3sNodeRole = node.role == .server ? .server : .agent
    return statusFacts.hosts[member.host]?.state?.unit(role).crashLoop?
      .diagnostic(on: member, role, in: statusFacts.cluster)
  }

  private func inactiveServiceProblem(
    _ node: StatusReport.Node, _ service: StatusReport.Service
  ) -> Diagnostic {
    if service.state == "activating" {
      return Diagnostic(
        "k3s is starting on \(node.name)",
        reason:
          "the service becomes active after the node joins the cluster, which a firewall can prevent",
        remedy: "wait a minute; if k3s is still starting, \(logsOrFirewallRemedy(node))")
    }
    if node.installed == nil {
      return Diagnostic(
        "k3s is not installed on \(node.name)",
        reason: "the inventory lists it as a host of the cluster",
        remedy: "run \(.plan), then \(.apply)")
    }
    return Diagnostic(
      "k3s is not running on \(node.name)",
      reason: "systemd reports that \(service.unit) is \(service.state)",
      remedy: service.state == "inactive" ? "start it: \(.apply)" : logsRemedy(node))
  }

  private func etcdMemberProblem(_ node: StatusReport.Node) -> Diagnostic? {
    if let etcd = node.etcd, etcd.part == .learner {
      return Diagnostic(
        "\(node.name) is not a voting etcd member yet",
        reason: "it is a learner until it catches up with the leader",
        remedy: "wait for it to catch up; if it does not, \(logsRemedy(node))")
    }
    if let etcd = node.etcd, !etcd.healthy {
      return Diagnostic(
        "etcd on \(node.name) is unhealthy",
        reason: etcd.part == nil
          ? "etcd does not respond on local port 2381"
          : "the member cannot complete a read through the etcd leader",
        remedy: etcd.part == nil
          ? logsRemedy(node)
          : "check that a quorum of servers is running and that they can reach each other on"
            + " 2379-2380/tcp; to check their firewall rules, run: \(.plan)")
    }
    guard node.role == .server, report.etcd != nil, let live = statusFacts.liveNodes[node.name],
      live.isVoter != true
    else { return nil }
    return Diagnostic(
      "\(node.name) is not a voting etcd member",
      reason: "the API does not list the node as a voting member",
      remedy: logsRemedy(node))
  }

  private func apiProblem(_ node: StatusReport.Node) -> Diagnostic? {
    guard node.declared, node.role == .server,
      let server = statusFacts.cluster.servers.first(where: { $0.nodeName == node.name }),
      let state = statusFacts.hosts[server.host]?.state, !state.apiIsReady
    else { return nil }
    let remedy = logsRemedy(node)
    guard state.failingChecks.isEmpty else {
      return Diagnostic(
        "the API on \(node.name) is not ready",
        reason: "failing checks: \(state.failingChecks.joined(separator: ", "))", remedy: remedy)
    }
    return Diagnostic(
      "the API on \(node.name) is not responding",
      reason: "k3s is running, but /readyz does not return ok", remedy: remedy)
  }

  private func member(_ node: StatusReport.Node) -> K3sCluster.Member? {
    statusFacts.cluster.members.first { $0.nodeName == node.name }
  }

  private func place(_ node: StatusReport.Node) -> Diagnostic.Place? { member(node)?.place }

  /// Returns the host name to use for the node in a suggested command.
  func host(of node: StatusReport.Node) -> HostName { member(node)?.host ?? HostName(node.name) }

  func logsRemedy(_ node: StatusReport.Node) -> Remedy {
    "check the logs: \(.logs(of: host(of: node)))"
  }

  private func logsOrFirewallRemedy(_ node: StatusReport.Node) -> Remedy {
    "look for firewall warnings in the plan, and \(logsRemedy(node))"
  }
}
