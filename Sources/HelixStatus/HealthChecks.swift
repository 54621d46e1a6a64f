import HelixK3s
package import HelixModel
import HelixPlan

/// Finds the problems of a cluster and their fixes; errors make it unhealthy, and warnings do not.
struct HealthChecks {
  /// The number of restarts by systemd that a slow start no longer explains.
  static let manyRestarts = 3

  let reading: StatusFacts
  let report: StatusReport

  /// All problems, with errors before warnings and causes before their effects.
  var problems: [Diagnostic] {
    var all = [status].compactMap(\.self) + report.nodes.flatMap(nodeProblems) + orphans
    all +=
      [votes].compactMap(\.self) + unfinished + clusterProblems + components + unlisted
      + parseErrors
    return all.filter { $0.severity == .error } + all.filter { $0.severity != .error }
  }

  /// Warnings for responses that could not be parsed, except those that already mark a host as unreachable.
  private var parseErrors: [Diagnostic] {
    let reported = Set(reading.unreachable.values)
    return reading.parseErrors.filter { !reported.contains($0) }.map(\.asWarning)
  }
}

// MARK: - Cluster checks

extension HealthChecks {
  private var status: Diagnostic? {
    switch reading.clusterState?.status {
    case .running: nil
    case .new:
      Diagnostic(
        "there is no cluster yet", reason: "no server holds or serves one",
        remedy: "helix-infra plan, then helix-infra apply")
    case .stopped:
      reading.clusterState?.quorumLoss
        ?? Diagnostic(
          "no server answers for the cluster",
          reason: "it is on their disks, and no API answers with a majority of etcd behind it",
          remedy: "start k3s where it does not run, as helix-infra apply does; else see its journal"
        )
    case .unseen where reading.cluster.servers.allSatisfy { reading.unreachable[$0.host] != nil }:
      nil
    case .unseen:
      Diagnostic(
        "no server that answers knows of a cluster",
        reason: "\(unreachableServers) may hold it", remedy: "bring \(unreachableServers) back")
    case .unclear(let diagnostic): diagnostic
    case nil:
      Diagnostic(
        "the servers contradict each other about the cluster",
        reason: reading.parseErrors.first?.summary)
    }
  }

  private var unreachableServers: String {
    reading.cluster.servers.map(\.host).filter { reading.unreachable[$0] != nil }
      .map(\.rawValue).joined(separator: ", ")
  }

  private var orphans: [Diagnostic] {
    (reading.clusterState?.orphans ?? []).map { name in
      let isDeclared = reading.cluster.servers.contains { $0.nodeName == name }
      return Diagnostic(
        "etcd has a member \(name), and the cluster no such node",
        reason: "it counts as a voter that does not answer",
        remedy: isDeclared
          ? "helix-infra apply lets it join again" : "helix-infra node remove \(name)")
    }
  }

  private var votes: Diagnostic? {
    guard let etcd = report.etcd else { return nil }
    if let quorum = reading.clusterState?.tracker, quorum.votes.isCorrupt {
      return Diagnostic(
        "members of etcd hold different data",
        reason: "etcd has raised its alarm CORRUPT, so helix-infra restarts and upgrades no server",
        remedy: quorum.remedy)
    }
    let counted = "\(etcd.well) of \(etcd.voters) voters \(etcd.well == 1 ? "is" : "are") healthy"
    let unreachable = reading.cluster.servers.filter { reading.unreachable[$0.host] != nil }
      .map(\.nodeName)
    if etcd.spare < 0 {
      // `status` has reported it, with the recovery.
      guard reading.clusterState?.quorumLoss == nil else { return nil }
      // While a server serves the cluster, the others may only be unreachable over SSH.
      let isMajorityUnreachable = report.status != .running && unreachable.count * 2 >= etcd.voters
      return Diagnostic(
        "etcd has no majority: \(counted)", reason: "nothing can be written without one",
        remedy: "start the servers that are down"
          + (isMajorityUnreachable ? "; \(LostServers.recovery(from: unreachable))" : ""))
    }
    if etcd.voters >= 3, etcd.spare == 0 {
      return Diagnostic(
        "no voter can restart without losing quorum: \(counted)",
        reason: "one less, and etcd loses its majority",
        remedy: "bring the others back before anything else is done to a server"
          + (unreachable.isEmpty ? "" : "; \(LostServers.removal(of: unreachable))"))
    }
    guard etcd.voters == 2, reading.cluster.servers.count == 2 else { return nil }
    return Diagnostic(
      "two voters tolerate no failure", reason: "the majority of two is two",
      remedy: "have one server or three", severity: .warning)
  }

  private var clusterProblems: [Diagnostic] {
    [endpoint, pods].compactMap(\.self) + plans + [versions, ownClock].compactMap(\.self)
      + recoveryPoint + siteChecks
  }

  /// Warnings for servers that would start the cluster at this site after a failover.
  private var siteChecks: [Diagnostic] {
    reading.cluster.servers.compactMap { server in
      guard let check = reading.hosts[server.host]?.siteCheck else { return nil }
      let (reason, remedy): (String, String)
      if !check.canSign {
        (reason, remedy) = (
          "its curl is older than 7.87, and cannot sign for S3", "update curl there"
        )
      } else if check.fingerprint == nil {
        reason = "it was not told where that is written"
        remedy =
          "apply playbooks with helix.infra.k3s; cluster.yaml must have etcd-s3-access-key and"
          + " etcd-s3-secret-key"
      } else if check.isOutdated {
        reason = "its check does not detect a missing or outdated cluster record"
        remedy = "apply playbooks with helix.infra.k3s, which updates the check without a restart"
      } else if let failure = check.failure {
        (reason, remedy) = (failure, "see that it reaches S3, and that its clock is right")
      } else {
        return nil
      }
      return Diagnostic(
        "\(server.host) cannot read where the cluster lives",
        reason: "\(reason); after a failover k3s would start there", remedy: remedy,
        at: .host(server.host, address: server.address), severity: .warning)
    }
  }

  /// Warnings about the data that a failover would lose.
  private var recoveryPoint: [Diagnostic] {
    guard report.status == .running, reading.hasListedSnapshots else { return [] }
    return failedUploads
      + reading.query.targets.compactMap { target in
        let name = target.name.value
        let remedy = "see whether k3s copies them there: helix-infra etcd list"
        guard let age = report.snapshot?.age else {
          // If k3s is not configured to upload snapshots, the target is not enabled yet.
          guard reading.cluster.serverSettings["etcd-s3"] != nil else { return nil }
          return Diagnostic(
            "there is no snapshot in S3 for \(name)",
            reason: "a failover has nothing to start from",
            remedy: remedy, at: .source(target.name.location), severity: .warning)
        }
        guard let limit = target.recoveryPoint, age > limit else { return nil }
        return Diagnostic(
          "the newest snapshot in S3 is older than the rpo of \(name)",
          reason: "it is \(age / 60) minutes old, and \(limit / 60) are allowed", remedy: remedy,
          at: .source(target.name.location), severity: .warning)
      }
  }

  private var endpoint: Diagnostic? {
    guard let endpoint = report.endpoint, endpoint.answers == false else { return nil }
    return Diagnostic(
      "the cluster does not answer at its endpoint \(endpoint.address)",
      reason: "servers answer at their own addresses, but users and new agents use the endpoint",
      remedy: "check the virtual IP, the DNS name or the load balancer")
  }

  private var pods: Diagnostic? {
    let bad = (report.pods?.first ?? []).filter { $0.namespace == "kube-system" && !$0.isRecent }
    guard let first = bad.first else { return nil }
    return Diagnostic(
      "\(count(bad.count, "pod")) of kube-system \(bad.count == 1 ? "is" : "are") not ready",
      reason: bad.prefix(3).map { "\($0.name) \($0.reason)" }.joined(separator: ", "),
      remedy:
        "helix-infra exec \(apiServer) -- k3s kubectl -n kube-system describe pod \(first.name)")
  }

  var apiServer: String {
    (reading.clusterState?.runningServers ?? reading.cluster.servers).first?.host.rawValue
      ?? "SERVER"
  }

  private var plans: [Diagnostic] {
    report.upgradePlans.compactMap { plan in
      plan.complaint.map { complaint in
        Diagnostic(
          "UpgradePlan \(plan.namespace)/\(plan.name) cannot resolve its release",
          reason: complaint, remedy: "helix-infra upgrade status", severity: .warning)
      }
    }
  }

  private var versions: Diagnostic? {
    let others = report.nodes.filter { $0.version != nil && $0.version != report.release }
    guard !others.isEmpty else { return nil }
    let listed = others.prefix(5).map { "\($0.name) \($0.version ?? "")" }.joined(separator: ", ")
    let rest = others.count > 5 ? " and \(others.count - 5) more" : ""
    return Diagnostic(
      "\(count(others.count, "node")) \(others.count == 1 ? "does" : "do") not run \(report.release)",
      reason: listed + rest, remedy: "helix-infra plan says what would be done", severity: .warning)
  }

  private var ownClock: Diagnostic? {
    guard let common = report.clockReference else { return nil }
    return Diagnostic(
      "the clock here is \(abs(common)) s \(common > 0 ? "behind" : "ahead of") the hosts'",
      reason: "they agree with each other", remedy: "set the clock of this machine",
      severity: .warning)
  }

  private func count(_ number: Int, _ word: String) -> String {
    "\(number) \(word)\(number == 1 ? "" : "s")"
  }
}

// MARK: - Node checks

extension HealthChecks {
  private func nodeProblems(_ node: StatusReport.Node) -> [Diagnostic] {
    if let failure = node.unreachable {
      // An agent that is ready in the cluster is healthy, and only unreachable over SSH. If the cluster itself is not
      // running, that is the error to report.
      let isReady = node.ready ?? (report.status != .running)
      return [node.role == .agent && isReady ? failure.asWarning : failure]
    }
    return ([membership(node)] + machine(node)).compactMap(\.self).map { problem in
      var placed = problem
      placed.place = problem.place ?? place(node)
      return placed
    }
  }

  /// Returns the first reason that the node is not a working member; any others would be its effects.
  private func membership(_ node: StatusReport.Node) -> Diagnostic? {
    guard report.status != .new else { return nil }
    if let service = node.service, service.state != "active" { return stopped(node, service) }
    if report.status == .running, node.ready == nil {
      return Diagnostic(
        "\(node.name) is not a node of the cluster", reason: "the API does not list it",
        remedy: "helix-infra plan says what it needs")
    }
    if let problem = vote(node) ?? api(node) { return problem }
    guard node.ready == false else { return nil }
    return Diagnostic(
      "node \(node.name) is not ready", reason: node.reason,
      remedy: node.declared
        ? "helix-infra exec \(node.name) -- journalctl -u \(node.service?.unit ?? "k3s") -n 50"
        : "k3s kubectl describe node \(node.name), or delete it if it is gone for good")
  }

  private func stopped(
    _ node: StatusReport.Node, _ service: StatusReport.Service
  ) -> Diagnostic {
    if service.state == "activating" {
      return Diagnostic(
        "k3s is starting on \(node.name)", reason: "it is ready once it has joined its cluster",
        remedy:
          "wait a minute; helix-infra exec \(node.name) -- journalctl -u \(service.unit) -n 50")
    }
    if node.installed == nil {
      return Diagnostic(
        "\(node.name) has no k3s", reason: "the inventory lists it as a host of the cluster",
        remedy: "helix-infra plan, then helix-infra apply")
    }
    return Diagnostic(
      "k3s does not run on \(node.name)",
      reason: "systemd says that \(service.unit) is \(service.state)",
      remedy: "helix-infra exec \(node.name) -- journalctl -u \(service.unit) -n 50")
  }

  private func vote(_ node: StatusReport.Node) -> Diagnostic? {
    if let etcd = node.etcd, etcd.part == .learner {
      return Diagnostic(
        "\(node.name) does not vote yet", reason: "its etcd is a learner until it has caught up",
        remedy: "wait; its journal says when it cannot")
    }
    if let etcd = node.etcd, !etcd.healthy {
      return Diagnostic(
        "etcd on \(node.name) is unhealthy",
        reason: etcd.part == nil
          ? "it does not answer on port 2381 of the host itself"
          : "it cannot read through a leader",
        remedy: "see that most servers run and reach each other on 2379-2380/tcp")
    }
    guard node.role == .server, report.etcd != nil, let live = reading.liveNodes[node.name],
      live.isVoter != true
    else { return nil }
    return Diagnostic(
      "\(node.name) does not vote", reason: "the cluster lists it as no voter of etcd",
      remedy: "helix-infra exec \(node.name) -- journalctl -u k3s -n 50")
  }

  private func api(_ node: StatusReport.Node) -> Diagnostic? {
    guard node.declared, node.role == .server,
      let server = reading.cluster.servers.first(where: { $0.nodeName == node.name }),
      let state = reading.hosts[server.host]?.state, !state.apiIsReady
    else { return nil }
    let remedy = "helix-infra exec \(node.name) -- journalctl -u k3s -n 50"
    guard state.failingChecks.isEmpty else {
      return Diagnostic(
        "the API on \(node.name) is not ready",
        reason: "failing checks: \(state.failingChecks.joined(separator: ", "))", remedy: remedy)
    }
    return Diagnostic(
      "the API on \(node.name) does not answer",
      reason: "k3s runs there, and /readyz does not say ok", remedy: remedy)
  }

  private func place(_ node: StatusReport.Node) -> Diagnostic.Place? {
    let members = reading.cluster.servers + reading.cluster.agents
    return members.first { $0.nodeName == node.name }.map { .host($0.host, address: $0.address) }
  }
}

extension Diagnostic {
  package var asWarning: Diagnostic {
    var warning = self
    warning.severity = .warning
    return warning
  }
}

// MARK: - Interrupted runs

extension HealthChecks {
  /// Warnings for unfinished work; empty while a run holds the lock, because that run may still finish it.
  var unfinished: [Diagnostic] {
    guard report.lock?.state != .live, let clusterState = reading.clusterState else { return [] }
    return [
      clusterState.unfinishedRotation ?? agentsWithFormerCA(clusterState),
      clusterState.unfinishedSecretsKey,
      pendingAfterHooks, pendingAfterAllHook,
    ].compactMap { $0?.asWarning }
  }

  /// Returns a warning for agents that keep using the replaced CA until they restart.
  private func agentsWithFormerCA(_ clusterState: ClusterState) -> Diagnostic? {
    let agents = reading.cluster.agents.map(\.host).filter {
      clusterState.isFormer(reading.hosts[$0]?.state?.agentCA)
    }
    guard !agents.isEmpty else { return nil }
    return Diagnostic(
      "\(agents.map(\.rawValue).joined(separator: ", ")) has the CA that was replaced",
      reason: "k3s would not start there any more with the token that names it",
      remedy: "helix-infra apply gives it the new one")
  }

  private var pendingAfterHooks: Diagnostic? {
    let nodes = reading.liveNodes.filter { $0.value.pendingHooks != nil }.keys.sorted()
    guard !nodes.isEmpty else { return nil }
    return Diagnostic(
      "turns.after has not run yet for \(nodes.joined(separator: ", "))",
      reason: "a run has ended while it was away", remedy: remedy(.node, on: nodes))
  }

  private var pendingAfterAllHook: Diagnostic? {
    let nodes = reading.liveNodes.filter(\.value.hasPendingAfterAll).keys.sorted()
    guard !nodes.isEmpty else { return nil }
    return Diagnostic(
      "turns.after-all has not run yet",
      reason: "a run has ended before it, or a node has not come back",
      remedy: remedy(.all, on: nodes))
  }

  private func remedy(_ mark: HookMark, on nodes: [String]) -> String {
    reading.cluster.rollout.hasCommands
      ? "apply the playbooks of that run again: it runs when all nodes are back"
      : "cluster.yaml does not have it any more: do by hand what it did, then"
        + " k3s kubectl annotate node \(nodes.joined(separator: " ")) \(mark.rawValue)-"
  }
}
