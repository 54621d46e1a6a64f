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
      : "\(counted(spec.servers, "server")) and \(counted(spec.agents, "agent")) of"
        + " \(spec.instanceType.value) start in \(spec.region.value)"
    let strays: [String?] = situation.straySites(except: destination).map {
      "k3s is stopped at \($0), which is not the active site"
    }
    var steps = strays + [start]
    switch origin {
    case .neverLeft:
      return numbered(
        strays + ["\(place) keeps the cluster, and the machines of other places are deleted"])
    case .ownData: steps.append("the cluster goes on at \(destination) with the data that is there")
    case .lastSnapshot:
      steps.append("a last snapshot is saved at \(place); what is written after it is lost")
    case .snapshot(let snapshot):
      steps.append("what was written after \(snapshot.name) is lost: \(lost(snapshot, situation))")
    }
    if origin != .ownData, place != destination { steps.append(stopping(situation)) }
    if case .ownData = origin {} else { steps.append("the snapshot is restored at \(destination)") }
    if !spec.checks.isEmpty { steps.append("\(counted(spec.checks.count, "check")) must succeed") }
    steps.append(users(of: spec, isHome: isHome))
    let survey = situation.survey
    for other in survey.evidence.targetsWithMachines where other != destination {
      steps.append("the machines of \(other) are deleted, with the volumes on their disks")
    }
    for other in survey.unlistedTargets where other.name != destination {
      steps.append("any machines of \(other.name) are deleted; they could not be listed")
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
      "k3s is stopped at \($0), after a snapshot if it can save one"
    }
    return "Repair, because \(repair.problem.summary):\n"
      + numbered(
        ["a new record names \(site) as the active site; servers elsewhere stop when they read it"]
          + stops + ["no data is overwritten or deleted"])
  }

  private func lost(
    _ snapshot: ClusterRecord.Snapshot, _ situation: FailoverSituation
  ) -> String {
    let all = (situation.others + [situation.newest].compactMap(\.self)).uniqued()
    let younger = all.filter { $0.saved > snapshot.saved }
    let others = younger.map {
      "; \($0.from) has a younger one, \($0.name), \(span(age(of: $0))) old"
    }
    return "it was saved at \(snapshot.from) \(span(age(of: snapshot))) ago\(others.joined())"
  }

  private func stopping(_ situation: FailoverSituation) -> String {
    guard situation.record.place == ClusterRecord.home else {
      return "the machines of \(situation.record.place) are stopped"
    }
    let silent = situation.survey.home.nodes.filter { $0.unreachable != nil }.map(\.name)
    return "k3s is stopped on all hosts at home"
      + (silent.isEmpty
        ? "" : " but \(nameRanges(silent, most: 5)), which cannot be reached")
  }

  private func users(of spec: AWSSpec.Target, isHome: Bool) -> String {
    let place = isHome ? "home" : spec.name.value
    return switch spec.dns {
    case .route53(_, let name, _): "\(name) is pointed at \(place)"
    case .command(let command): "\(command) sends users to \(place)"
    case nil: "nobody is sent there: aws.yaml has no dns for \(spec.name.value)"
    }
  }

  func holder(_ run: RunIdentity) -> String {
    "  \(run.who) works on it since \(run.started) (process \(run.pid)), and is stopped by this\n"
  }

  func snapshot(_ snapshot: ClusterRecord.Snapshot) -> String {
    "  snapshot  \(snapshot.name), \(span(age(of: snapshot))) old\n"
  }

  func age(of snapshot: ClusterRecord.Snapshot) -> Int { max(0, now - snapshot.saved) }

  /// How long each phase took.
  func end(_ message: String, _ phases: [(title: String, seconds: Int)]) -> String {
    let total = phases.reduce(0) { $0 + $1.seconds }
    let rows = phases.map { ["  \($0.title)", span($0.seconds)] } + [["  in all", span(total)]]
    return "\n\(plainTable(rows))\n\(style.paint(message, .bold))\n"
  }

  func drill(
    of target: String, _ phases: [(title: String, seconds: Int)], dataAge: Int
  ) -> String {
    end("\(target) would have served after this time, with data \(span(dataAge)) old.", phases)
  }

  /// Where the cluster lives, and who may change that.
  func place(_ record: ClusterRecord) -> String {
    var lines = ["\(record.cluster) lives at \(style.paint(record.place, .bold))"]
    if let destination = record.destination, let command = record.nextCommand {
      lines[0] +=
        record.place == destination
        ? ", and has not all of it there yet" : ", and is on its way to \(destination)"
      lines.append("  go on with: \(command)")
    }
    if let drill = record.drill { lines.append("  a copy of it runs at \(drill): a drill") }
    if let run = record.run {
      lines.append(
        "  \(run.who) works on it since \(run.started)"
          + (run.isGone ? ", but that run was cut off" : ""))
    }
    return lines.map { "\($0)\n" }.joined()
  }

  /// What `failover status` cannot check, since it starts no machine and writes nothing.
  private static let unproven = [
    ("unproven", "only a drill proves that:"),
    ("", "- AWS starts the machines (permissions, quota, capacity)"),
    ("", "- allow in aws.yaml admits this network, and the SSH login succeeds"),
    ("", "- the bucket enforces conditional writes"),
    ("", "- k3s restores the snapshot there, and the checks pass"),
  ]

  /// One target with its stack, machines and snapshot.
  func status(_ status: TargetStatus) -> String {
    let spec = status.target.target
    let wanted = spec.platform == .ec2 ? spec.servers + spec.agents : 0
    var lines = [("stack", status.stack)]
    if wanted > 0 { lines.append(("machines", "\(status.machines) of \(wanted)")) }
    if let snapshot = status.snapshot {
      let limit = spec.recoveryPoint.map { ", at most \(span($0)) allowed" } ?? ""
      lines.append(("snapshot", "\(snapshot.name), \(span(age(of: snapshot))) old\(limit)"))
    }
    if spec.platform == .ec2 { lines += Self.unproven }
    if status.isTokenUnproven {
      lines.append(("", "- the token opens the snapshot, which has no token hash"))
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
      end("\(cluster) runs on \(site). Work with it there: -i \(hostsFile)", phases)
    case .failedBack(let cluster, let phases): end("\(cluster) is at home again.", phases)
    case .drillSnapshot(let restored): snapshot(restored)
    case .drilled(let target, let restored, let phases):
      drill(of: target, phases, dataAge: age(of: restored))
    }
  }
}
