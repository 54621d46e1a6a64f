import HelixApp
import HelixClusterRecord
import HelixFailover
import HelixModel
import HelixPlan
import HelixSpec
import HelixVolumes

/// Renders the output of the failover commands, except for plans.
struct FailoverText {
  let style: Style
  /// The current time, in seconds since 1970.
  let now: Int

  func numberedList(_ steps: [String?]) -> String {
    steps.compactMap(\.self).enumerated().map { "  \($0 + 1). \($1)\n" }.joined()
  }

  /// Returns the steps for repairing the cluster record, to show before approval.
  func outline(of repair: RecordRepair) -> String {
    let site = repair.replacement.record.place
    let stops = repair.sitesToStop.map {
      "stop k3s at \($0), after saving a snapshot if possible"
    }
    return "The cluster record must be repaired, because \(repair.problem.summary):\n"
      + numberedList(
        [
          "write a new record with \(site) as the active site; servers at other sites stop when they read it"
        ]
          + stops + ["no data is overwritten or deleted"])
  }

  func lockHolderLine(_ run: RunIdentity) -> String {
    "  a run by \(run.userAndHost) (started \(run.started), process \(run.pid)) is in progress and will be stopped\n"
  }

  func snapshot(_ snapshot: ClusterRecord.Snapshot) -> String {
    "  snapshot  \(snapshot.name), \(DurationText(seconds: age(of: snapshot)).oneUnit()) old\n"
  }

  func age(of snapshot: ClusterRecord.Snapshot) -> Int { max(0, now - snapshot.saved) }

  /// Returns the duration of each phase, followed by the final message.
  func summary(_ message: String, _ phases: [(title: String, seconds: Int)]) -> String {
    let total = phases.reduce(0) { $0 + $1.seconds }
    let rows =
      phases.map { ["  \($0.title)", DurationText(seconds: $0.seconds).oneUnit()] } + [
        ["  total", DurationText(seconds: total).oneUnit()]
      ]
    return "\n\(plainTable(rows))\n\(style.paint(message, .bold))\n"
  }

  func drill(
    of target: SiteName, _ phases: [(title: String, seconds: Int)], _ point: RecoveryPoint
  ) -> String {
    summary(
      "A failover to \(target) would have taken this long, with data \(age(of: point)).",
      phases)
  }

  /// Describes the active site, any unfinished operation, and the lock holder.
  func activeSite(_ record: ClusterRecord) -> String {
    var lines = [
      "The active site of \(record.cluster) is \(style.paint(record.place.rawValue, .bold))"
    ]
    if let destination = record.destination, let command = record.resumeCommand {
      lines[0] +=
        record.place == destination
        ? "; the move to it is incomplete" : "; a move to \(destination) is incomplete"
      lines.append("  resume with: \(style.commands.line(of: command))")
    }
    if record.isRestorePending {
      let backup = record.restore?.backup.map { " from backup \(printable($0))" } ?? ""
      lines.append("  the restore of volumes\(backup) is pending; workloads and backups are paused")
    }
    if let drill = record.drill {
      lines.append("  a drill is running a copy of the cluster at \(drill)")
    }
    if let run = record.run {
      lines.append(
        "  locked by \(run.userAndHost) since \(run.started)"
          + (run.hasExited ? ", but that run was interrupted" : ""))
    }
    return lines.map { "\($0)\n" }.joined()
  }

  /// The checks that require a drill.
  ///
  /// `failover status` cannot perform them, because it does not start machines or write data.
  private static let drillOnlyChecks = [
    ("untested", "run a drill to verify that:"),
    ("", "- AWS can launch the instances (permissions, quota, capacity)"),
    ("", "- the allow list in aws.yaml includes this network, and the SSH login succeeds"),
    ("", "- the bucket enforces conditional writes"),
    ("", "- k3s restores the snapshot at the target, and the health checks pass"),
  ]

  /// The checks that are skipped if the objects of the active site cannot be listed.
  private static let clusterChecks = [
    ("unchecked", "the cluster could not be read, so these were not checked:"),
    ("", "- the backups of the volumes, their location and their size"),
    ("", "- workloads that depend on the nodes of the active site"),
    ("", "- the pod network, admission webhooks and operators"),
  ]

  /// The limit of the checks of the cluster's objects.
  ///
  /// Kubernetes records no time for the removal of a field, and the times in `managedFields` also advance with
  /// unrelated changes. The status therefore cannot detect that a fix is newer than the snapshot.
  private static let liveClusterNote = [
    ("checked", "the objects in the live cluster, not those in the snapshot or backup"),
    ("", "after you fix an object, save a snapshot and take a new backup"),
  ]

  /// Describes a target's stack, machines and snapshot.
  func status(_ status: TargetStatus, volumes: VolumeCoverage?, lastDrill: Int?) -> String {
    let spec = status.target.target
    var lines = [("stack", status.stack)]
    switch spec.platform {
    case .ec2: lines.append(("instances", "\(status.machines) of \(spec.servers + spec.agents)"))
    case .eks: lines.append(("instances", "\(status.machines) of \(max(spec.agents, 1))"))
    case .ecs:
      lines.append(("tasks", "\(status.machines) of \(spec.services.reduce(0) { $0 + $1.count })"))
    }
    lines += section("addresses", status.addresses)
    if let snapshot = status.snapshot {
      let limit =
        spec.recoveryPointObjective.map {
          ", at most \(DurationText(seconds: $0).oneUnit()) allowed"
        } ?? ""
      lines.append(
        (
          "snapshot",
          "\(snapshot.name), \(DurationText(seconds: age(of: snapshot)).oneUnit()) old\(limit)"
        ))
    }
    if spec.isSite { lines += section("volumes", volumeLines(volumes)) }
    let isUnchecked = spec.isSite && volumes == nil
    if spec.isSite { lines += isUnchecked ? Self.clusterChecks : Self.liveClusterNote }
    lines += section("billed", retainedResourceLines(status.retainedResources))
    let drill = lastDrill.map {
      "last passed \(DurationText(seconds: max(0, now - $0)).oneUnit()) ago"
    }
    lines.append(("drill", drill ?? "none has been recorded"))
    if spec.platform == .ec2 { lines += Self.drillOnlyChecks }
    if status.isTokenUnverified {
      lines.append(("", "- the token decrypts the snapshot, which has no token hash"))
    }
    var word = style.paint("ready", .green)
    if isUnchecked { word += ", but the cluster was not checked" }
    if !status.isConfigured { word = "not configured for a failover" }
    if status.hasErrors { word = style.paint("not ready", .red) }
    return "\(style.paint(spec.name.value, .bold)): \(word)\n" + labelled(lines)
  }

  /// Pairs the first line with `label`, and the remaining lines with an empty label.
  func section(_ label: String, _ lines: [String]) -> [(String, String)] {
    lines.enumerated().map { ($0 == 0 ? label : "", $1) }
  }

  func labelled(_ lines: [(String, String)]) -> String {
    lines.map { name, text in
      "  \(name)\(String(repeating: " ", count: 10 - name.count))\(printable(text))\n"
    }.joined()
  }

  private func drillStoppedMessage(at target: SiteName, _ status: ExitStatus, isCleanedUp: Bool)
    -> String
  {
    "The drill at \(target) \(status == .interrupted ? "was interrupted" : "failed"). "
      + (isCleanedUp
        ? "None of its instances are left.\n"
        : "Its instances may still be running; the next drill deletes them.\n")
  }

  private func connectedMessage(
    _ cluster: String, _ site: SiteName, hostsFile: String?, kubeconfig: String?
  ) -> String {
    let next: FixCommand = kubeconfig == nil ? .mergeKubeconfig : .status
    return [hostsFile, kubeconfig].compactMap(\.self).map { "Wrote \($0).\n" }.joined()
      + style.text(
        of: "The active site of \(cluster) is \(site). Next: \(next.inventory(hostsFile))") + "\n"
  }
}

extension FailoverText {
  func render(_ notice: FailoverNotice) -> String {
    switch notice {
    case .activeSite(let record): activeSite(record)
    case .targetStatus(let target, let volumes, let lastDrill):
      status(target, volumes: volumes, lastDrill: lastDrill)
    case .repairOutline(let repair): outline(of: repair)
    case .repaired(let cluster, let site):
      "The cluster record was repaired: the active site of \(cluster) is \(site).\n"
    case .machinesPlan(let plan):
      PlanText(style: style, detail: .changes).render(plan, hostCount: 0) + "\n"
    case .moveOutline(let move): outline(move)
    case .volumes(let coverage): volumes(coverage)
    case .dataLoss(let point): dataLossLine(point)
    case .keptVolumes(let volumes): keptVolumes(volumes)
    case .recordHeld(let run): lockHolderLine(run)
    case .serviceOutline(let target, let command, let site):
      outline(target.target, command, site: site)
    case .servicesMoved(let target, .failover, let addresses, let phases):
      summary(
        "The services of \(target) are running\(addresses.isEmpty ? "" : " at ")\(addresses.joined(separator: " and ")). The active site is unchanged.",
        phases)
    case .servicesMoved(let target, .failback, _, let phases):
      summary("The services of \(target) are stopped.", phases)
    case .servicesMoved(let target, .drill, _, let phases):
      summary("A failover to \(target) would have taken this long.", phases)
    case .connectedToEKS(let cluster, let site, let kubeconfig):
      "The active site of \(cluster) is \(site). To manage it, set KUBECONFIG=\(kubeconfig)\n"
    case .moved(let cluster, let site, .kubeconfig(let path), let phases):
      summary("\(cluster) is now running at \(site). To manage it, set KUBECONFIG=\(path)", phases)
    case .moved(let cluster, let site, .hostsFile(let hostsFile), let phases):
      summary("\(cluster) is now running at \(site). To manage it, pass -i \(hostsFile)", phases)
    case .failedBack(let cluster, let phases):
      summary(
        "\(cluster) is running at the primary site again. Only k3s was set up there; to apply"
          + " your playbooks, run: \(style.commands.line(of: .apply))", phases)
    case .moveStopped(let command):
      "The move is incomplete. To resume it, run: \(style.commands.line(of: command))\n"
    case .drillIsolation(let lines): labelled(lines)
    case .drillSnapshot(let restored): snapshot(restored)
    case .drilled(let target, let restored, let phases):
      drill(of: target, phases, restored)
    case .drillStopped(let target, let status, let isCleanedUp):
      drillStoppedMessage(at: target, status, isCleanedUp: isCleanedUp)
    case .connected(let cluster, let site, let hostsFile, let kubeconfig):
      connectedMessage(cluster, site, hostsFile: hostsFile, kubeconfig: kubeconfig)
    }
  }
}
