import HelixClusterRecord
import HelixModel
import HelixApp
import HelixFailover
import HelixPlan
import HelixSpec

/// Renders the steps of a failover or failback for the operator to approve.
extension FailoverText {
  func outline(_ move: MoveOutline) -> String {
    let situation = move.situation
    let strays: [String?] = situation.unexpectedlyRunningSites(except: move.destination).map {
      "stop k3s at \($0), which is not the active site"
    }
    guard move.origin != .neverLeft else {
      let siteName = situation.record.place
      return numberedList(
        strays + ["keep \(siteName) as the active site"] + deletionSteps(move))
    }
    let steps = numberedList(strays + dataSteps(move) + finalSteps(move))
    if case .kept = move.volumes { return steps }
    let list = move.volumes == .discarded ? discardedVolumes(move.coverage) : volumes(move.coverage)
    let loss = move.recoveryPoint(move.coverage).map(dataLossLine) ?? ""
    return steps + (situation.record.isRestorePending ? "" : list) + loss
  }

  /// Returns the steps that start the cluster and restore its data at the destination.
  private func dataSteps(_ move: MoveOutline) -> [String?] {
    let (spec, destination, situation) = (move.target.target, move.destination, move.situation)
    let siteName = situation.record.place
    guard move.origin != .beforeFailover else {
      return [
        stopStep(move),
        "resume the primary site with the data that it had before the failover; everything written at"
          + " \(siteName) is discarded",
        move.pools.isEmpty || spec.platform == .eks
          ? nil
          : "leave claims that were on Linode pool machines without data, if the failover has deleted those machines",
      ]
    }
    var steps: [String?] = []
    if spec.platform == .eks { return eksSteps(move) + [exclusionStep(move)] }
    if destination != .home {
      steps.append(
        "start \(counted(spec.servers, "server")) and \(counted(spec.agents, "agent")) of type"
          + " \(spec.instanceType.value) in \(spec.region.value)")
    }
    if case .finalBackup = move.volumes {
      steps.append(
        "take a final backup of the volumes at \(siteName) while pods still run; data written after it will be lost"
      )
    }
    switch move.origin {
    case .neverLeft, .ownData, .beforeFailover, .volumes:
      steps.append("resume the cluster at \(destination) with that site's existing data")
    case .lastSnapshot:
      steps.append("save a final snapshot at \(siteName); data written after it will be lost")
    case .snapshot(let snapshot):
      steps.append(
        "discard data written after snapshot \(snapshot.name), \(originAndAge(snapshot, situation))"
      )
    }
    if move.origin != .ownData {
      if siteName != destination {
        steps.append(stopStep(move))
      } else if destination != .home, spec.autoscale != nil {
        steps.append("stop any elastic instances; autoscaling stays off until you delete them")
      }
      steps.append("restore the snapshot at \(destination)")
    }
    for step in move.hookSteps { steps.append(printable(step)) }
    return steps + [secondApprovalStep(move), volumeStep(move), exclusionStep(move)]
  }

  /// Returns the steps that move workloads and their data to or from an EKS target.
  private func eksSteps(_ move: MoveOutline) -> [String?] {
    let (spec, situation) = (move.target.target, move.situation)
    let (name, isHome) = (spec.name.value, move.destination == .home)
    let namespaces = (spec.restore?.namespaces ?? []).joined(separator: ", ")
    var steps: [String?] = [
      isHome
        ? nil
        : "start \(counted(max(spec.agents, 1), "node")) of type \(spec.instanceType.value) in \(spec.region.value)"
    ]
    let backup: String
    switch move.volumes {
    case .kept, .discarded, .leftBehind:
      return steps + [
        situation.record.place == move.destination ? nil : stopStep(move),
        "resume the cluster at \(move.destination) with that site's existing data",
      ]
    case .finalBackup:
      backup = "the final backup"
      steps.append(
        "take a final backup at \(situation.record.place) while pods still run; data written after it will be lost"
      )
    case .backup(let chosen):
      backup =
        (chosen.map { "backup \(printable($0))" } ?? "the newest backup")
        + "; data written after it will be lost"
    }
    steps.append(secondApprovalStep(move))
    if situation.record.place != move.destination { steps.append(stopStep(move)) }
    guard isHome else {
      return steps + [
        autoscalingStep(spec),
        situation.record.isRestorePending
          ? "if the earlier restore has failed, delete its namespaces with everything written to their volumes"
          : nil,
        "restore only the namespaces \(namespaces) at \(name), from \(backup)",
      ]
    }
    var etcd = "resume the primary site with its own etcd"
    switch move.origin {
    case .snapshot(let snapshot), .volumes(_, let snapshot?):
      etcd =
        "restore snapshot \(snapshot.name) at the primary site, without the volumes of other namespaces"
    case .neverLeft, .ownData, .beforeFailover, .lastSnapshot, .volumes: break
    }
    return steps + [
      "\(etcd); objects that were created or changed at \(name) do not return",
      "leave the data of new claims, and of claims that are network volumes at the primary site, only in the backup",
      "pause workloads, replace the node-bound volumes in \(namespaces) with \(backup)",
    ]
  }

  /// Returns the steps of a command for an ECS target.
  func outline(_ spec: AWSSpec.Target, _ command: FailoverNotice.ServiceCommand, site: SiteName)
    -> String
  {
    let services = spec.services.map { "\($0.name) (\(counted($0.count, "task")))" }.joined(
      separator: ", ")
    let start = "start \(services) in \(spec.region.value), and wait until the services are stable"
    let expiry: String? = spec.dns == nil ? nil : "wait for cached DNS answers to expire"
    let stop = "scale the services of \(spec.name.value) to 0"
    let steps: [String?] =
      switch command {
      case .failover: [start, healthCheckStep(of: spec), trafficStep(of: spec, at: spec.site)]
      case .failback: [healthCheckStep(of: spec), trafficStep(of: spec, at: site), expiry, stop]
      case .drill:
        [
          "\(start); they are not isolated, and their ports are public", healthCheckStep(of: spec),
          stop,
        ]
      }
    return numberedList(steps)
      + "  The active site does not change, and nothing is stopped there.\n"
  }

  private func autoscalingStep(_ spec: AWSSpec.Target) -> String? {
    spec.autoscale.map {
      "start cluster-autoscaler for \($0.lowerBound) to \($0.upperBound) elastic agents"
    }
  }

  private func healthCheckStep(of spec: AWSSpec.Target) -> String? {
    spec.checks.isEmpty ? nil : "wait for \(counted(spec.checks.count, "health check")) to pass"
  }

  private func secondApprovalStep(_ move: MoveOutline) -> String? {
    let isFromEKS = move.target.target.platform == .eks && move.destination == .home
    guard move.coverage == nil || isFromEKS, !move.volumes.keepsDestinationData else { return nil }
    return "list the volumes and backups at \(move.destination), and ask again if data is lost"
  }

  private func volumeStep(_ move: MoveOutline) -> String? {
    let restore = "pause workloads, replace the node-bound volumes at \(move.destination) with"
    return switch move.volumes {
    case .kept, .discarded: nil
    case .leftBehind:
      move.coverage?.entries.contains(where: \.status.isLeftBehind) == false
        ? nil
        : "leave the data of the volumes behind: aws.yaml does not set restore for"
          + " \(move.target.target.name.value)"
    case .finalBackup: "\(restore) the final backup"
    case .backup(let name):
      "\(restore) \(name.map { "backup \(printable($0))" } ?? "the newest backup");"
        + " data written after it will be lost"
    }
  }

  private func exclusionStep(_ move: MoveOutline) -> String? {
    if case .kept = move.volumes { return nil }
    guard let claims = move.target.target.restore?.excludedClaims, !claims.isEmpty else {
      return nil
    }
    return
      "leave the data of \(claims.joined(separator: ", ")) behind, as restore.exclude specifies"
  }

  private func finalSteps(_ move: MoveOutline) -> [String?] {
    let spec = move.target.target
    let isHome = move.destination == .home
    var steps: [String?] = []
    if !move.pools.isEmpty {
      let pools = "the Linode pools (\(move.pools.joined(separator: ", ")))"
      steps.append(
        isHome
          ? "resume \(pools) as linode.yaml declares them"
          : "delete the instances of \(pools) that are known to have no volumes; power off the others, which are still billed"
            + (spec.platform == .eks ? "" : "; pause the pools")
      )
    }
    steps += move.targetsNeedingDNSReset.map { "point the DNS record of \($0) at the primary site" }
    if spec.platform == .ec2, !isHome { steps.append(autoscalingStep(spec)) }
    steps += [healthCheckStep(of: spec), trafficStep(of: spec, at: move.destination)]
    guard isHome else {
      return steps + deletionSteps(move) + [
        move.takesFirstBackup ? "take a backup at \(move.destination)" : nil
      ]
    }
    return steps + [
      "save a snapshot, and keep only the newest \(MoveOutline.snapshotRetention) snapshots of"
        + " each target, of drills and of moves"
    ] + deletionSteps(move)
  }

  /// Returns the steps that delete the machines and disks of the other targets.
  private func deletionSteps(_ move: MoveOutline) -> [String?] {
    let (survey, record) = (move.situation.survey, move.situation.record)
    let unlisted = survey.machineListingFailures.map(\.name)
    return (survey.evidence.targetsWithMachines + unlisted).filter { $0 != move.destination }.map {
      other in
      let deletion =
        if unlisted.contains(other) {
          "delete any instances of \(other) (they could not be listed)"
        } else if survey.isEKS(other) {
          "delete the restored namespaces at \(other) with their volumes, and its nodes"
        } else {
          "delete the instances of \(other), including the volumes on their disks"
        }
      guard record.mayHaveServed(other) else { return deletion }
      return "snapshot the disks, then \(deletion); if AWS denies the snapshots, keep the disks"
        + (move.skipsChecks ? "" : " unless the final backup has every claim")
    }
  }

  private func originAndAge(
    _ snapshot: ClusterRecord.Snapshot, _ situation: FailoverSituation
  ) -> String {
    let all = (situation.newestSnapshotPerSite + [situation.newest].compactMap(\.self)).uniqued()
    let newer = all.filter { $0.saved > snapshot.saved }
    let others = newer.map {
      "; \($0.from) has a newer snapshot, \($0.name), \(DurationText(seconds: age(of: $0)).oneUnit()) old"
    }
    return
      "saved at \(snapshot.from) \(DurationText(seconds: age(of: snapshot)).oneUnit()) ago\(others.joined())"
  }

  private func stopStep(_ move: MoveOutline) -> String {
    let situation = move.situation
    guard situation.record.place == .home else {
      let spec = move.target.target
      return "stop the instances of \(situation.record.place)"
        + (spec.platform == .eks && spec.autoscale != nil
          ? ", and delete any elastic nodes with their disks" : "")
    }
    let unreachable = situation.survey.home.nodes.filter { $0.unreachable != nil }.map(\.name)
    guard unreachable.count < situation.survey.home.nodes.count else {
      return "try to stop k3s at the primary site, where no host is reachable"
    }
    return "stop k3s on all hosts at the primary site"
      + (unreachable.isEmpty
        ? "" : " except \(nameRanges(unreachable, limit: 5)) (unreachable)")
  }

  private func trafficStep(of spec: AWSSpec.Target, at site: SiteName) -> String {
    let siteName = site == .home ? "the primary site" : site.rawValue
    return switch spec.dns {
    case .route53(_, let name, _): "point the DNS record \(name) at \(siteName)"
    case .command(let command): "run \(command) to send traffic to \(siteName)"
    case nil: "leave DNS unchanged: aws.yaml does not set dns for \(spec.name.value)"
    }
  }
}
