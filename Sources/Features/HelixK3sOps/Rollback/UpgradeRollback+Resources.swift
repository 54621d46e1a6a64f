import HelixCluster
import HelixK3s
import HelixModel
package import HelixPlan
import HelixRollout
package import HelixSpec

/// The resources of each phase of a rollback; `RollBackUpgrade` puts the phases in order.
extension UpgradeRollback {
  /// Returns what precedes every change to a node: `first`, the old binary on every node, and the record.
  package func preparation(after first: any Resource, precedesRole: Bool) -> [any Resource] {
    let binaries: [any Resource] = cluster.nodes(at: cluster.version.location, for: .rollBack)
      .filter { newerHosts.contains($0.host) }
      .map { PreviousBinary(on: $0, precedesRole: precedesRole) }
    let earlier: [any Resource] = [first] + binaries
    return earlier + [
      RollbackStart(
        rollback: self, needsOldData: precedesRole || !restoresData,
        dependencies: Dependency.on(earlier.map(\.address)))
    ]
  }

  /// Returns the restore of a snapshot, which runs `beforeFirstWrite` as soon as the restored API is ready.
  ///
  /// Without a snapshot, it only starts the server whose data an earlier run has restored.
  package func restore(_ snapshot: String?, in inventory: Inventory, beforeFirstWrite: Instruction)
    -> [any Resource]
  {
    // A recorded snapshot is known to predate the upgrade, whatever traces earlier attempts have left in it.
    var restore = SnapshotRestore(
      cluster: cluster, name: snapshot ?? "", sha256: request.sha256,
      allowsNewerVersion: request.snapshot == nil || request.allowsNewerVersion,
      part: snapshot == nil ? .start : .whole, location: cluster.version.location)
    (restore.cloudAgents, restore.rollback) = (inventory.sitePools, self)
    restore.beforeFirstWrite = [beforeFirstWrite]
    guard snapshot != nil, let kubeconfig = RestoredKubeconfig(after: restore) else {
      return [restore]
    }
    return [restore, kubeconfig]
  }

  /// The resources that stop the newer servers of a cluster that is down, and replace their binaries.
  package var stoppedServers: [any Resource] {
    cluster.servers.map(\.host).filter(newerHosts.contains).map {
      StoppedServerBinary(host: $0, rollback: self)
    }
  }

  /// The resource that checks the result, and ends the rollback.
  package var completion: any Resource { RollbackEnd(rollback: self) }
}

/// Records on every server that a rollback has begun, so that the next run completes it even if no node is newer.
private struct RollbackStart: Resource {
  let rollback: UpgradeRollback
  /// Whether the phase would start the old version on the servers' current data.
  let needsOldData: Bool
  let dependencies: [Dependency]

  var address: ResourceAddress { UpgradeRecord.rollbackAddress }
  private var servers: [HostName] { rollback.cluster.servers.map(\.host) }
  var requiredFacts: [FactQuery] { UpgradeRollback.requiredFacts(of: rollback.cluster) }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    UpgradeRollback.followUpFacts(of: rollback.cluster, &facts)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if needsOldData,
      case .restore = try UpgradeRollback(rollback.request, of: rollback.cluster, &facts).method
    {
      return .refused(rollback.newerDataError)
    }
    var steps: [Step] = []
    for host in servers
    where try facts.read(UpgradeRecord.fact, on: host).rollbackTarget != rollback.version {
      steps.append(
        step(
          "record-\(host)", "record the rollback on \(host)", on: host,
          [UpgradeRecord.beginRollback(to: rollback.version)]))
    }
    guard !steps.isEmpty else { return .unchanged(reason: "the rollback has begun") }
    return .change(
      ResourceChange(
        .update,
        fields: [FieldChange("k3s", before: "\(rollback.from)", after: "\(rollback.version)")],
        reason: "k3s.version was set back", warnings: rollback.warnings, steps: steps))
  }

  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    var goal = Goal(reached: nil, incomplete: rollback.incompleteMessage)
    goal.outline = rollback.outline
    return goal
  }
}

/// Stops a server and replaces its binary; the k3s role then starts all stopped servers together.
private struct StoppedServerBinary: Resource {
  let host: HostName
  let rollback: UpgradeRollback

  var address: ResourceAddress { ResourceAddress(host: host, kind: K3sResourceType.artifact) }
  var dependencies: [Dependency] { Dependency.on([UpgradeRecord.rollbackAddress]) }
  var requiredFacts: [FactQuery] { [] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .update, fields: [FieldChange("version", after: "\(rollback.version)")],
        reason: "no server responds", disruption: "stops k3s on \(host); pods keep running",
        steps: [
          step(
            "replace", "stop k3s on \(host) and install \(rollback.version)", on: host,
            [.run(titled: "stop k3s", SnapshotRestore.stopCommand), rollback.activation],
            timeout: 300)
        ]))
  }
}

/// Deletes the records of the rollback and of the upgrades that it has undone, once every node has the old version.
private struct RollbackEnd: Resource {
  let rollback: UpgradeRollback

  private var cluster: K3sCluster { rollback.cluster }
  var address: ResourceAddress { UpgradeRecord.rollbackAddress }
  var requiredFacts: [FactQuery] { UpgradeRollback.requiredFacts(of: cluster) }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let remaining: [String] = try remainingHosts(&facts).map(\.rawValue)
    guard remaining.isEmpty else {
      return .deferred(
        Diagnostic(
          "\(rollback.version) is not known to run on \(shortList(remaining))",
          reason: "the hosts are unreachable, or their restart was deferred",
          remedy: "check them with \(.status), then run \(.resume)"))
    }
    var steps: [Step] = []
    for host in cluster.servers.map(\.host) {
      let record: UpgradeRecord = try facts.read(UpgradeRecord.fact, on: host)
      steps.append(
        step(
          "clear-\(host)", "record the end of the rollback on \(host)", on: host,
          record.endRollback(to: rollback.version)))
    }
    return .change(
      ResourceChange(.update, reason: "every node has \(rollback.version)", steps: steps))
  }

  private func remainingHosts(_ facts: inout FactReader) throws(Diagnostic) -> [HostName] {
    let running = try ClusterState.read(cluster, for: .rollBack, &facts).runningServers
    let stopped: [HostName] = cluster.servers.filter { !running.contains($0) }.map(\.host)
    var remaining: [HostName] = []
    for host in rollback.hosts {
      let version: K3sVersion? =
        facts.isReachable(host) ? try facts.read(InstalledBinary.fact, on: host)?.version : nil
      if version != rollback.version || stopped.contains(host) { remaining.append(host) }
    }
    return remaining
  }

  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    Goal(
      reached: "Rolled back cluster \(cluster.name) to \(rollback.version).",
      incomplete: rollback.incompleteMessage)
  }
}

extension UpgradeRollback {
  fileprivate var incompleteMessage: String { "The rollback to \(version) is incomplete." }

  var activation: Instruction { .run(titled: "install k3s \(version)", activationScript) }
}
