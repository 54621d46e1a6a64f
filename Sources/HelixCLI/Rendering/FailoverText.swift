import HelixApp
import HelixFailover
import HelixPlan
import HelixSpec

/// What failover commands say beside the plans that they apply.
struct FailoverText {
  let style: Style
  /// Seconds since 1970.
  let now: Int

  /// What a move will do, before it is approved.
  func outline(
    of target: FailoverTarget, to destination: String, _ situation: FailoverSituation,
    from origin: ClusterRecord.Origin
  ) -> String {
    let spec = target.target
    let isHome = destination == ClusterRecord.home
    let place = situation.record.place
    let start =
      isHome
      ? nil
      : "start \(counted(spec.servers, "server")) and \(counted(spec.agents, "agent")) of type"
        + " \(spec.instanceType.value) in \(spec.region.value)"
    let strays: [String?] = situation.straySites(except: destination).map {
      "stop k3s at \($0), which is not the active site"
    }
    var steps = strays + [start]
    switch origin {
    case .neverLeft:
      return numbered(
        strays + ["keep \(place) as the active site, and delete the instances at other sites"])
    case .ownData:
      steps.append("resume the cluster at \(destination) with that site's existing data")
    case .lastSnapshot:
      steps.append("save a final snapshot at \(place); data written after it will be lost")
    case .snapshot(let snapshot):
      steps.append(
        "discard data written after snapshot \(snapshot.name), \(lost(snapshot, situation))")
    }
    if origin != .ownData, place != destination { steps.append(stopping(situation)) }
    if case .ownData = origin {} else { steps.append("restore the snapshot at \(destination)") }
    if !spec.checks.isEmpty {
      steps.append("wait for \(counted(spec.checks.count, "health check")) to pass")
    }
    steps.append(users(of: spec, isHome: isHome))
    let survey = situation.survey
    for other in survey.evidence.targetsWithMachines where other != destination {
      steps.append("delete the instances of \(other), including the volumes on their disks")
    }
    for other in survey.unlistedTargets where other.name != destination {
      steps.append("delete any instances of \(other.name) (they could not be listed)")
    }
    return numbered(steps)
  }

  private func numbered(_ steps: [String?]) -> String {
    steps.compactMap(\.self).enumerated().map { "  \($0 + 1). \($1)\n" }.joined()
  }

  /// What a repair of the record will do, before it is approved.
  func outline(of repair: RecordRepair) -> String {
    let site = repair.replacement.record.place
    let stops = repair.sitesToStop.map {
      "stop k3s at \($0), after saving a snapshot if possible"
    }
    return "The cluster record must be repaired, because \(repair.problem.summary):\n"
      + numbered(
        [
          "write a new record with \(site) as the active site; servers at other sites stop when they read it"
        ]
          + stops + ["no data is overwritten or deleted"])
  }

  private func lost(
    _ snapshot: ClusterRecord.Snapshot, _ situation: FailoverSituation
  ) -> String {
    let all = (situation.others + [situation.newest].compactMap(\.self)).uniqued()
    let younger = all.filter { $0.saved > snapshot.saved }
    let others = younger.map {
      "; \($0.from) has a newer snapshot, \($0.name), \(span(age(of: $0))) old"
    }
    return "saved at \(snapshot.from) \(span(age(of: snapshot))) ago\(others.joined())"
  }

  private func stopping(_ situation: FailoverSituation) -> String {
    guard situation.record.place == ClusterRecord.home else {
      return "stop the instances of \(situation.record.place)"
    }
    let silent = situation.survey.home.nodes.filter { $0.unreachable != nil }.map(\.name)
    return "stop k3s on all hosts at the primary site"
      + (silent.isEmpty
        ? "" : " except \(nameRanges(silent, most: 5)) (unreachable)")
  }

  private func users(of spec: AWSSpec.Target, isHome: Bool) -> String {
    let place = isHome ? "the primary site" : spec.name.value
    return switch spec.dns {
    case .route53(_, let name, _): "point the DNS record \(name) at \(place)"
    case .command(let command): "run \(command) to send traffic to \(place)"
    case nil: "leave DNS unchanged: aws.yaml does not set dns for \(spec.name.value)"
    }
  }

  func holder(_ run: RunIdentity) -> String {
    "  a run by \(run.who) (started \(run.started), process \(run.pid)) is in progress and will be stopped\n"
  }

  func snapshot(_ snapshot: ClusterRecord.Snapshot) -> String {
    "  snapshot  \(snapshot.name), \(span(age(of: snapshot))) old\n"
  }

  func age(of snapshot: ClusterRecord.Snapshot) -> Int { max(0, now - snapshot.saved) }

  /// How long each phase took.
  func end(_ message: String, _ phases: [(title: String, seconds: Int)]) -> String {
    let total = phases.reduce(0) { $0 + $1.seconds }
    let rows = phases.map { ["  \($0.title)", span($0.seconds)] } + [["  total", span(total)]]
    return "\n\(plainTable(rows))\n\(style.paint(message, .bold))\n"
  }

  func drill(
    of target: String, _ phases: [(title: String, seconds: Int)], dataAge: Int
  ) -> String {
    end(
      "A failover to \(target) would have taken this long, with data \(span(dataAge)) old.", phases)
  }

  /// Where the cluster lives, and who may change that.
  func place(_ record: ClusterRecord) -> String {
    var lines = ["The active site of \(record.cluster) is \(style.paint(record.place, .bold))"]
    if let destination = record.destination, let command = record.nextCommand {
      lines[0] +=
        record.place == destination
        ? "; the move to it is incomplete" : "; a move to \(destination) is incomplete"
      lines.append("  resume with: \(command)")
    }
    if let drill = record.drill {
      lines.append("  a drill is running a copy of the cluster at \(drill)")
    }
    if let run = record.run {
      lines.append(
        "  locked by \(run.who) since \(run.started)"
          + (run.isGone ? ", but that run was interrupted" : ""))
    }
    return lines.map { "\($0)\n" }.joined()
  }

  /// What `failover status` cannot check, since it starts no machine and writes nothing.
  private static let unproven = [
    ("untested", "run a drill to verify that:"),
    ("", "- AWS can launch the instances (permissions, quota, capacity)"),
    ("", "- the allow list in aws.yaml includes this network, and the SSH login succeeds"),
    ("", "- the bucket enforces conditional writes"),
    ("", "- k3s restores the snapshot at the target, and the health checks pass"),
  ]

  /// One target with its stack, machines and snapshot.
  func status(_ status: TargetStatus) -> String {
    let spec = status.target.target
    let wanted = spec.platform == .ec2 ? spec.servers + spec.agents : 0
    var lines = [("stack", status.stack)]
    if wanted > 0 { lines.append(("instances", "\(status.machines) of \(wanted)")) }
    if let snapshot = status.snapshot {
      let limit = spec.recoveryPoint.map { ", at most \(span($0)) allowed" } ?? ""
      lines.append(("snapshot", "\(snapshot.name), \(span(age(of: snapshot))) old\(limit)"))
    }
    if spec.platform == .ec2 { lines += Self.unproven }
    if status.isTokenUnproven {
      lines.append(("", "- the token decrypts the snapshot, which has no token hash"))
    }
    let isReady = status.problems.allSatisfy { $0.severity != .error }
    let word =
      isReady ? style.paint("ready", .green) : style.paint("not ready", .red)
    return "\(style.paint(spec.name.value, .bold)): \(word)\n"
      + lines.map { name, text in
        "  \(name)\(String(repeating: " ", count: 10 - name.count))\(printable(text))\n"
      }.joined()
  }
}

extension FailoverText {
  func render(_ notice: FailoverNotice) -> String {
    switch notice {
    case .activeSite(let record): place(record)
    case .targetStatus(let target): status(target)
    case .repairOutline(let repair): outline(of: repair)
    case .repaired(let cluster, let site):
      "The cluster record was repaired: the active site of \(cluster) is \(site).\n"
    case .machinesPlan(let plan):
      PlanText(style: style, detail: .changes).render(plan, hostCount: 0) + "\n"
    case .moveOutline(let target, let destination, let situation, let origin):
      outline(of: target, to: destination, situation, from: origin)
    case .recordHeld(let run): holder(run)
    case .moved(let cluster, let site, let hostsFile, let phases):
      end("\(cluster) is now running at \(site). To manage it, pass -i \(hostsFile)", phases)
    case .failedBack(let cluster, let phases):
      end("\(cluster) is running at the primary site again.", phases)
    case .drillSnapshot(let restored): snapshot(restored)
    case .drilled(let target, let restored, let phases):
      drill(of: target, phases, dataAge: age(of: restored))
    }
  }
}
