import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Finds a cluster's problems and suggests fixes.
///
/// Only errors make the cluster unhealthy.
struct HealthChecks {
  /// The systemd restart count at which a warning is reported.
  ///
  /// A slow start alone can cause one or two restarts.
  static let restartWarningThreshold = 3

  let statusFacts: StatusFacts
  let report: StatusReport
  /// The current time, in seconds since 1970.
  let now: Int

  /// All problems, with errors before warnings and causes before their effects.
  var problems: [Diagnostic] {
    var all =
      [clusterStatusProblem].compactMap(\.self) + report.nodes.flatMap(nodeProblems)
      + orphanedMemberProblems
    all +=
      [quorumProblem].compactMap(\.self) + unfinishedWorkWarnings + clusterProblems
      + componentProblems + failedListRequestProblems
    all += flannelAddressProblems + publicVXLANWarnings + stoppedBackupErrors
    all += snapshotScheduleProblems + backupWarnings + poolWarnings + parseErrors
    return all.filter { $0.severity == .error } + all.filter { $0.severity != .error }
  }

  /// The warnings for responses that could not be parsed.
  ///
  /// A parse error is omitted if it is already reported as the reason that a host is unreachable.
  private var parseErrors: [Diagnostic] {
    let reported = Set(statusFacts.unreachableReasons.values)
    return statusFacts.parseErrors.filter { !reported.contains($0) }.map(\.asWarning)
  }
}

// MARK: - Cluster checks

extension HealthChecks {
  private var clusterStatusProblem: Diagnostic? {
    switch statusFacts.clusterState?.status {
    case .running: nil
    case .new:
      Diagnostic(
        "the cluster does not exist yet",
        reason: "no server has cluster data or is running the API",
        remedy: "run \(.plan), then \(.apply)")
    case .stopped:
      statusFacts.clusterState?.quorumLoss
        ?? Diagnostic(
          "the cluster is not running",
          reason: statusFacts.clusterState?.usesSQLite == true
            ? "the server has cluster data, but its API is not responding"
            : "the servers have cluster data, but none has a responding API with etcd quorum",
          remedy:
            "fix the errors of the servers, if any, and start k3s where it is stopped: \(.apply)"
        )
    case .undetermined
    where statusFacts.cluster.servers.allSatisfy { statusFacts.unreachableReasons[$0.host] != nil }:
      nil
    case .undetermined:
      Diagnostic(
        "no cluster was found on the reachable servers",
        reason: "its data may be on unreachable servers: \(unreachableServers)",
        remedy: "restore access to \(unreachableServers)")
    case .inconsistent(let diagnostic): diagnostic
    case nil:
      Diagnostic(
        "the servers report conflicting cluster states",
        reason: statusFacts.parseErrors.first?.summary)
    }
  }

  private var unreachableServers: String {
    statusFacts.cluster.servers.map(\.host).filter { statusFacts.unreachableReasons[$0] != nil }
      .map(\.rawValue).joined(separator: ", ")
  }

  private var orphanedMemberProblems: [Diagnostic] {
    (statusFacts.clusterState?.orphanedMembers ?? []).map { name in
      let isDeclared = statusFacts.cluster.servers.contains { $0.nodeName == name }
      return Diagnostic(
        "etcd member \(name) has no matching node in the cluster",
        reason: "etcd counts it as an unreachable voting member",
        remedy: isDeclared
          ? "run \(.apply) to rejoin the server"
          : "remove the member: \(.remove([name]))")
    }
  }

  private var quorumProblem: Diagnostic? {
    guard let etcd = report.etcd else { return nil }
    if let quorum = statusFacts.clusterState?.tracker, quorum.votes.isCorrupt {
      return Diagnostic(
        "the etcd members have inconsistent data",
        reason:
          "etcd raised the CORRUPT alarm, so helix-infra will not restart or upgrade any server",
        remedy: quorum.remedy)
    }
    let counted =
      "\(etcd.well) of \(etcd.voters) voting members \(etcd.well == 1 ? "is" : "are") healthy"
    // Do not suggest --lost for a server that is slow or denies access, because that server is still running.
    var unreachable = statusFacts.cluster.servers
      .filter { statusFacts.unreachableReasons[$0.host]?.isHostUp == false }
      .map(\.nodeName)
    if etcd.spare < 0 {
      // The cluster status check already reports the quorum loss and how to recover.
      guard statusFacts.clusterState?.quorumLoss == nil else { return nil }
      // Suggest recovery only if the cluster is down. If it is running, the servers may be unreachable only over SSH.
      let isMajorityUnreachable = report.status != .running && unreachable.count * 2 >= etcd.voters
      return Diagnostic(
        "etcd has lost quorum: \(counted)", reason: "etcd rejects all writes without quorum",
        remedy: "start the servers that are down"
          + (isMajorityUnreachable ? "; \(LostServers.recoveryRemedy(from: unreachable))" : ""))
    }
    // If etcd has quorum although half of its members are unreachable, some of those are running.
    if unreachable.count * 2 >= etcd.voters { unreachable = [] }
    if etcd.voters >= 3, etcd.spare == 0 {
      return Diagnostic(
        "no etcd member can restart without losing quorum: \(counted)",
        reason: "one more failure would stop etcd",
        remedy: "recover the unhealthy members before you change any other server"
          + (unreachable.isEmpty ? "" : "; \(LostServers.removalRemedy(of: unreachable))"))
    }
    if etcd.well < etcd.voters, !unreachable.isEmpty {
      return Diagnostic(
        "etcd is degraded: \(counted)",
        reason: "an unreachable server still counts toward quorum, and blocks changes to servers",
        remedy: "start the servers that are down; \(LostServers.removalRemedy(of: unreachable))",
        severity: .warning)
    }
    guard etcd.voters == 2, statusFacts.cluster.servers.count == 2 else { return nil }
    return Diagnostic(
      "an etcd cluster with two members cannot tolerate a failure",
      reason: "quorum requires both members",
      remedy: "use one server or three", severity: .warning)
  }

  private var clusterProblems: [Diagnostic] {
    [endpointProblem, systemPodsProblem].compactMap(\.self) + upgradePlanWarnings
      + [statusFacts.clusterState?.declaredVersionWarning, nodeVersionWarning, localClockWarning]
      .compactMap(\.self)
      + recoveryPointWarnings + activeSiteWarnings
  }

  /// The warnings for servers that cannot determine the active site.
  ///
  /// Such a server could start k3s even after a failover.
  private var activeSiteWarnings: [Diagnostic] {
    statusFacts.cluster.servers.compactMap { server in
      guard let check = statusFacts.hosts[server.host]?.siteCheck else { return nil }
      let (reason, remedy): (String, Remedy)
      if !check.canSignS3Requests {
        (reason, remedy) = (
          "its curl is older than 7.87 and cannot sign S3 requests", "upgrade curl on the host"
        )
      } else if check.fingerprint == nil {
        reason = "the location of the record is not configured on the host"
        remedy =
          "set etcd-s3-access-key and etcd-s3-secret-key in cluster.yaml, then apply a playbook"
          + " with the role helix.infra.k3s"
      } else if check.isOutdated {
        reason =
          "its active-site check is an old version that does not detect a missing or outdated record"
        remedy =
          "apply a playbook with the role helix.infra.k3s to update the check without a restart"
      } else if let failure = check.failure {
        (reason, remedy) = (
          failure, "check that the host can reach S3 and that its clock is correct"
        )
      } else {
        return nil
      }
      return Diagnostic(
        "\(server.host) cannot read the active site from the cluster record",
        reason: "\(reason); k3s could start on this host even after a failover", remedy: remedy,
        at: .host(server.host, address: server.address), severity: .warning)
    }
  }

  /// Warnings about the data that a failover would lose.
  private var recoveryPointWarnings: [Diagnostic] {
    guard report.status == .running, statusFacts.hasListedSnapshots else { return [] }
    let activeTarget = statusFacts.query.activeTarget
    if let activeTarget, statusFacts.latestUploadedSnapshotTime == nil {
      // A target has its own S3 directory, and k3s deletes the ETCDSnapshotFile objects of any other (k3s
      // pkg/etcd/snapshot.go, `reconcileSnapshotData`). The restored snapshot is still in the bucket.
      return failedUploadWarnings + [
        Diagnostic(
          "site \(activeTarget) has no usable snapshot of its own in S3 yet",
          reason: "if its servers are lost, all changes to etcd since the failover are lost",
          remedy: "save a snapshot: \(.etcdSave)", severity: .warning)
      ]
    }
    return failedUploadWarnings
      + statusFacts.query.targets.compactMap { target in
        let name = target.name.value
        // The newest snapshot of a target may be from an earlier failover.
        let remedy: Remedy =
          activeTarget == nil
          ? "check that k3s uploads snapshots to S3: \(.etcdList)"
          : "save a snapshot: \(.etcdSave)"
        guard let age = report.snapshot?.age else {
          // If k3s is not configured to upload snapshots, the failover target is not enabled yet.
          guard statusFacts.cluster.serverSettings["etcd-s3"] != nil else { return nil }
          return Diagnostic(
            "no snapshot found in S3 for target \(name)",
            reason: "a failover needs a snapshot to restore",
            remedy: remedy, at: .source(target.name.location), severity: .warning)
        }
        guard let limit = target.recoveryPointObjective, age > limit else { return nil }
        return Diagnostic(
          "the latest snapshot in S3 is older than the rpo of target \(name)",
          reason: "it is \(age / 60) minutes old, and the limit is \(limit / 60) minutes",
          remedy: remedy,
          at: .source(target.name.location), severity: .warning)
      }
  }

  private var endpointProblem: Diagnostic? {
    guard let endpoint = report.endpoint, endpoint.answers == false else { return nil }
    if statusFacts.clusterState?.isEndpointServing == true {
      return endpointAPIError(endpoint.address)
    }
    return Diagnostic(
      "the cluster endpoint \(endpoint.address) is unreachable",
      reason:
        "the servers respond at their own addresses, but clients and new agents need the endpoint",
      remedy:
        "check the virtual IP, the DNS name or the load balancer, and that no firewall blocks the API port"
    )
  }

  private var systemPodsProblem: Diagnostic? {
    let bad = (report.pods?.unreadyPods ?? []).filter {
      $0.namespace == "kube-system" && !$0.isRecent
    }
    guard let first = bad.first else { return nil }
    return Diagnostic(
      "\(pluralize(bad.count, "pod")) in kube-system \(bad.count == 1 ? "is" : "are") not ready",
      reason: bad.prefix(3).map { "\($0.name) \($0.reason)" }.joined(separator: ", "),
      remedy: "inspect the pod: \(kubectl("-n kube-system describe pod \(first.name)"))")
  }

  /// Returns a command that runs kubectl on a server, preferring a running server.
  func kubectl(_ arguments: String) -> FixCommand {
    let servers = (statusFacts.clusterState?.runningServers ?? []) + statusFacts.cluster.servers
    return servers.first.map { FixCommand.kubectl(arguments, on: $0.host) }
      ?? .shell("kubectl \(arguments)")
  }

  private var poolWarnings: [Diagnostic] { statusFacts.poolHealth?.warnings ?? [] }

  private var upgradePlanWarnings: [Diagnostic] {
    report.upgradePlans.compactMap { plan in
      plan.complaint.map { complaint in
        Diagnostic(
          "UpgradePlan \(plan.namespace)/\(plan.name) cannot resolve its k3s version",
          reason: complaint, remedy: "run \(.upgradeStatus)", severity: .warning)
      }
    }
  }

  private var nodeVersionWarning: Diagnostic? {
    let isExternal = statusFacts.cluster.isUpgradedExternally
    let newest = isExternal ? statusFacts.clusterState?.serverVersions.max() : nil
    let expected = newest?.description ?? report.release
    let others = report.nodes.filter {
      $0.version != nil && $0.version != expected && !isInPausedPool($0)
    }
    guard !others.isEmpty else { return nil }
    let listed = others.prefix(5).map { "\($0.name) \($0.version ?? "")" }.joined(separator: ", ")
    let rest = others.count > 5 ? " and \(others.count - 5) more" : ""
    // The default playbook may lack the role of the pools, so its plan would be empty.
    let role: RoleSpec? = others.allSatisfy { $0.pool != nil } ? statusFacts.query.poolRole : nil
    let remedy: Remedy =
      role.map { "to replace pool instances, apply a playbook with the role \($0.name)" }
      ?? "run \(.plan) to preview the upgrade"
    return Diagnostic(
      "\(pluralize(others.count, "node")) \(others.count == 1 ? "is" : "are") not running \(expected)",
      reason: listed + rest,
      remedy: isExternal ? "run \(.upgradeStatus)" : remedy,
      severity: .warning)
  }

  private var localClockWarning: Diagnostic? {
    guard let common = report.clockReference else { return nil }
    return Diagnostic(
      "this machine's clock is \(abs(common)) s \(common > 0 ? "behind" : "ahead of") the hosts' clocks",
      reason: "most hosts agree on the time", remedy: "synchronise this machine's clock",
      severity: .warning)
  }

  private func pluralize(_ number: Int, _ word: String) -> String {
    "\(number) \(word)\(number == 1 ? "" : "s")"
  }
}
