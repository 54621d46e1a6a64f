import HelixCluster
import HelixModel
import HelixRollout

// MARK: - Refusals

extension SnapshotRestore {
  func unreachableHostError(_ host: HostName, _ failure: Diagnostic?) -> Diagnostic {
    if let failure, failure.isHostUp { return failure }
    return Diagnostic(
      "cannot restore while \(host) is unreachable",
      reason:
        "\(failure?.summary ?? "the host does not respond"); if k3s is still running"
        + " there, the restore would create a second cluster",
      remedy: "bring \(host) back online or, if it is permanently powered off, add --lost \(host)",
      at: .host(host, address: nil))
  }

  func notInstalledError(_ server: K3sCluster.Member, _ clusterState: ClusterState) -> Diagnostic {
    Diagnostic(
      "k3s is not installed on \(server.host)",
      reason: "a restore installs k3s only on the first server, and only if no server has"
        + " cluster data",
      remedy: clusterState.serversWithData.isEmpty
        ? "list \(server.host) as the first server in the inventory, then run \(.resume)"
        : "install k3s first: \(.apply)",
      at: server.place)
  }

  func unlistedBucketError(_ server: K3sCluster.Member, isServing: Bool) -> Diagnostic {
    let download = "download the snapshot to this machine and restore from that file"
    return Diagnostic(
      "cannot find \(name): no server has it, and k3s cannot list the snapshots in S3",
      reason:
        "the restore would stop all servers for a snapshot that k3s may be unable to download",
      remedy: isServing
        ? "\(download), or fix the error that this command reports:"
          + " \(.asRoot("/usr/local/bin/k3s etcd-snapshot ls", on: server.host))"
        : "\(download); to skip this check instead, stop k3s on every server, starting with:"
          + " \(.asRoot("systemctl stop k3s", on: server.host))",
      at: server.place)
  }

  func tokenMismatchError(_ server: K3sCluster.Member) -> Diagnostic {
    Diagnostic(
      "the token of cluster \(cluster.name) cannot decrypt \(name)",
      reason:
        "the cluster's keys in the snapshot are encrypted with a different token",
      remedy:
        "set the secret \"\(cluster.token.rawValue)\" to the token that was in use when"
        + " the snapshot was saved, and restore it onto new hosts", at: server.place)
  }

  /// The error for restoring from S3 while `etcd-s3-config-secret` is set.
  ///
  /// k3s rejects this too, but only after all servers have been stopped (pkg/etcd/s3).
  var s3ConfigSecretRefusal: Diagnostic {
    Diagnostic(
      "k3s cannot download \(name) from S3",
      reason:
        "etcd-s3-config-secret refers to a Secret, which cannot be read while the"
        + " cluster is stopped",
      remedy: "download the snapshot to this machine with the aws CLI, then restore from that file")
  }

  /// The error of a reset that has failed, and has left the old data on every server.
  var oldDataKeptError: Diagnostic {
    Diagnostic(
      "k3s failed to restore \(name)",
      reason: "all servers are stopped, and have the data from before the restore",
      remedy: (rollback.map { "set k3s.version to \($0.from), and " } ?? "")
        + "start the cluster with that data: \(.applyDefault)")
  }

  func unknownSnapshotError(_ names: [String]) -> Diagnostic {
    Diagnostic(
      "snapshot \"\(name)\" does not exist",
      remedy: suggestion(for: name, among: names)
        ?? "list the snapshots with: \(.etcdList)")
  }
}

// MARK: - Warnings

extension SnapshotRestore {
  func containerDisruption(_ peers: Peers = Peers()) -> String {
    let rejoining: [String] = (peers.rejoiningServers ?? []).map(\.rawValue)
    return (rejoining.isEmpty ? "" : "then rejoins \(shortList(rejoining)), and ")
      + (restartsContainers || peers.rejoiningServers != nil ? "" : "the next apply ")
      + "restarts the containers of all nodes, one node at a time"
  }

  func warnings(_ source: Source, _ peers: Peers) -> [Diagnostic] {
    let others =
      part == .whole ? cluster.servers.count - 1 - (peers.rejoiningServers ?? []).count : 0
    return [
      source.earlierRestore.map(repeatedRestoreWarning),
      source.hasOldKeys ? oldKeysWarning : nil,
      others == 0 ? nil : deferredRejoinWarning(others),
      deferredRestartWarning(peers),
      cluster.rollout.hasHooks ? skippedHooksWarning : nil,
    ].compactMap(\.self) + olderBinaryWarnings(peers)
  }

  private func deferredRestartWarning(_ peers: Peers) -> Diagnostic? {
    let hosts = cluster.agents.map(\.host).filter { !peers.agents.contains($0) }.map(\.rawValue)
    guard restartsContainers || peers.rejoiningServers != nil, !hosts.isEmpty else { return nil }
    return Diagnostic(
      "the containers on unreachable nodes restart only at the next apply: \(shortList(hosts))",
      reason: ContainerRestart.reason,
      remedy: "when the nodes are reachable again, run: \(.apply)", severity: .warning)
  }

  private func repeatedRestoreWarning(_ time: String) -> Diagnostic {
    Diagnostic(
      "cluster \(cluster.name) was already restored at \(time), and has run since",
      reason: "another restore also discards every write since \(time)",
      remedy: "if you only want to finish an interrupted restore, run this instead: \(.apply)",
      severity: .warning)
  }

  private var oldKeysWarning: Diagnostic {
    Diagnostic(
      "restoring \(name) also restores the old CAs and the old Secrets encryption key",
      reason:
        "the servers' keys are newer than the snapshot; unless the servers were reinstalled, the"
        + " keys were rotated, and anyone who has the old ones could use them again",
      remedy: isSQLite
        ? "if they were rotated, rotate them again after the restore with the k3s CLI; see https://docs.k3s.io/cli"
        : "if they were rotated, rotate them again after the restore:"
          + " \(.all([.rotateCA, .rotateSecretsKey]))",
      severity: .warning)
  }

  private var skippedHooksWarning: Diagnostic {
    Diagnostic(
      "rollout hooks do not run during a restore", reason: "all servers stop at once",
      remedy: "run the hook commands manually if the nodes need them", severity: .warning)
  }

  private func deferredRejoinWarning(_ others: Int) -> Diagnostic {
    Diagnostic(
      "\(others) server\(others == 1 ? " rejoins" : "s rejoin") the cluster only at the"
        + " next apply",
      reason: "a restore does not install, upgrade or reconfigure k3s on the other servers;"
        + " Kubernetes evicts the pods of stopped servers after five minutes",
      remedy: "after the restore, run: \(.apply)", severity: .warning)
  }
}
