import HelixApp
import HelixModel
import HelixStatus
import HelixUpgradeController

/// Renders the cluster status: a headline, an overview, the nodes, the unready pods and the problems.
struct StatusText {
  /// The maximum numbers of pods and problems to list.
  ///
  /// The JSON output includes the omitted entries.
  private static let maxShownPods = 5
  private static let maxShownProblems = 8

  var style = Style.plain

  func render(_ report: StatusReport) -> String {
    let parts = [
      headline(report) + overview(report), StatusTable(style: style).render(report),
      componentsSection(report.components), podsSection(report),
      problemsSection(report),
    ]
    return parts.filter { !$0.isEmpty }.joined(separator: "\n")
  }

  private func headline(_ report: StatusReport) -> String {
    let name = style.paint(printable(report.cluster), .bold)
    let errors = report.problems.filter { $0.severity == .error }
    let warnings = groupingWarnings(report.problems).count - errors.count
    guard let first = errors.first else {
      let warningCount = warnings == 0 ? "" : ", \(counted(warnings, "warning"))"
      return "\(name): \(style.paint("healthy", .green))\(warningCount)\n"
    }
    let more = errors.count == 1 ? "" : ", and \(errors.count - 1) more"
    return "\(name): \(style.paint("unhealthy", .red)): \(printable(summary(first)))\(more)\n"
  }

  /// Returns a problem's summary, prefixed with the host unless the summary already names it.
  private func summary(_ problem: Diagnostic) -> String {
    guard case .host(let host, _) = problem.place, !problem.summary.contains(host.rawValue) else {
      return problem.summary
    }
    return "\(host): \(problem.summary)"
  }
}

// MARK: - Overview

extension StatusText {
  private typealias Line = (name: String, text: String)

  private func overview(_ report: StatusReport) -> String {
    let lines =
      [("version", versionSummary(report))] + datastoreLines(report)
      + endpointLines(report.endpoint)
      + upgradeLines(report) + poolLines(report) + lockLines(report.lock) + snapshotLines(report)
    return lines.map { line in
      let gap = String(repeating: " ", count: 10 - line.name.count)
      return "  \(style.paint(line.name, .faint))\(gap)\(line.text)\n"
    }.joined()
  }

  private func snapshotLines(_ report: StatusReport) -> [Line] {
    let age = { (seconds: Int) in "\(DurationText(seconds: seconds).oneUnit()) old" }
    guard let latest = report.latestSnapshot else {
      let isComplete: Bool = report.nodes.allSatisfy { $0.role != .server || $0.unreachable == nil }
      return report.datastore == nil
        ? [] : [("snapshot", isComplete ? "none found" : "unknown: none on the reachable servers")]
    }
    let inS3 = { (seconds: Int) in "the latest in S3 is \(age(seconds))" }
    guard let server = latest.server.map({ printable($0) }) else {
      return [("snapshot", "\(inS3(latest.age)), and survives the loss of a host")]
    }
    var lines: [Line] = [("snapshot", "the latest is \(age(latest.age)), on \(server)")]
    if let remaining = report.backup?.remaining {
      let place: String = remaining.server.map { "on \(printable($0))" } ?? "in S3"
      lines.append(("", "one survives the loss of that host: \(age(remaining.age)), \(place)"))
      if remaining.server == nil { return lines }
    } else if report.backup != nil {
      lines.append(("", "none survives the loss of that host"))
    }
    return lines + (report.snapshot.map { [("", inS3($0.age))] } ?? [])
  }

  private func versionSummary(_ report: StatusReport) -> String {
    let running = report.nodes.compactMap(\.version)
    guard !running.isEmpty else { return "\(report.release) (desired)" }
    let same = running.count { $0 == report.release }
    let text = "\(report.release) on \(same) of \(counted(running.count, "node"))"
    return same == running.count ? text : style.paint(text, .yellow)
  }

  private func datastoreLines(_ report: StatusReport) -> [Line] {
    if report.datastore == "sqlite" { return [("datastore", "SQLite")] }
    guard let etcd = report.etcd else { return [] }
    var text = "\(etcd.well) of \(counted(etcd.voters, "member")) healthy, "
    text +=
      etcd.spare < 0
      ? "quorum lost"
      : "\(etcd.spare == 0 ? "none" : "\(etcd.spare)") can restart without losing quorum"
    if etcd.well < etcd.voters { text = style.paint(text, .red) }
    let leader = etcd.leader.map { "leader \(printable($0))" } ?? "no leader found"
    return [
      ("etcd", text), ("", leader + (etcd.databaseBytes.map { "; \(formattedSize($0))" } ?? "")),
    ]
  }

  private func endpointLines(_ endpoint: StatusReport.Endpoint?) -> [Line] {
    guard let endpoint else { return [] }
    let answer =
      switch endpoint.answers {
      case true?: "reachable"
      case false?: style.paint("unreachable", .red)
      case nil: "not checked"
      }
    return [("endpoint", "\(printable(endpoint.address)) \(answer)")]
  }

  private func upgradeLines(_ report: StatusReport) -> [Line] {
    report.upgradePlans.enumerated().map { number, plan in
      let state = [
        plan.version.map { "to \($0)" } ?? "version unknown", "\(plan.done) done",
        plan.applying.isEmpty ? nil : "upgrading \(plan.applying.joined(separator: " "))",
      ].compactMap(\.self).joined(separator: ", ")
      let text = printable("\(plan.namespace)/\(plan.name): \(state)")
      return (
        number == 0 ? "upgrades" : "", plan.complaint == nil ? text : style.paint(text, .yellow)
      )
    }
  }

  private func poolLines(_ report: StatusReport) -> [Line] {
    report.pools.enumerated().map { number, pool -> Line in
      let name = number == 0 ? "pools" : ""
      if let site = pool.pausedBy {
        return (name, "\(pool.name): paused while the cluster is at \(printable(site))")
      }
      let ready = "\(pool.ready) of \(counted(pool.nodes, "node")) ready"
      let stop =
        switch pool.stoppedBy {
        case .failedJoins: ", stopped after failed joins"
        case .apiError: ", stopped by an error of the Linode API"
        case nil: ""
        }
      let text = "\(pool.name): \(ready) (min \(pool.minimum), max \(pool.maximum))\(stop)"
      let isReady = pool.ready == pool.nodes && pool.stoppedBy == nil
      return (name, isReady ? text : style.paint(text, .yellow))
    }
  }

  private func lockLines(_ lock: StatusReport.Lock?) -> [Line] {
    guard let lock, let holder = lock.holder else { return [] }
    let run = holder.run
    let who = printable("\(run.userAndHost) (\(run.command), process \(run.pid))")
    switch lock.state {
    case .free: return [("lock", "")]
    case .live:
      let text = style.paint(
        "held for \(DurationText(seconds: holder.heldSeconds).oneUnit()) by \(who)", .cyan)
      guard !lock.hasMajority else { return [("lock", text)] }
      let servers = "\(lock.servers.count) of \(counted(lock.copies, "server"))"
      return [("lock", text), ("", "held on \(servers), which is not a quorum")]
    case .gone: return [("lock", "stale: held by \(who), whose process has exited")]
    case .expired: return [("lock", "expired: last held by \(who)")]
    }
  }

  private func formattedSize(_ bytes: Int) -> String { "\((bytes + (1 << 19)) >> 20) MiB" }
}

// MARK: - Pods and problems

extension StatusText {
  private func componentsSection(_ components: StatusReport.Components?) -> String {
    guard let components, !components.causes.isEmpty else { return "" }
    let rows = components.causes.prefix(Self.maxShownPods).map { cause in
      let isBehind = cause.offered != nil && cause.offered != cause.revision
      let others = [
        cause.holdsUp > 0 ? "blocks \(counted(cause.holdsUp, "component"))" : nil,
        isBehind ? "applied \(cause.revision ?? "none"), source has \(cause.offered ?? "")" : nil,
      ]
      return [
        "   ", cause.title, cause.state == .working ? "progressing" : cause.state.rawValue,
        others.compactMap(\.self).joined(separator: ", "),
      ]
      .map(printable)
    }
    let more = components.causes.count - rows.count
    return
      "  \(style.paint("components ready: \(components.ready) of \(components.total)", .yellow))\n"
      + plainTable(rows) + (more > 0 ? "    and \(more) more\n" : "")
  }

  private func podsSection(_ report: StatusReport) -> String {
    guard let pods = report.pods, pods.notReady > 0 else { return "" }
    // List system pods first, because the cluster depends on them.
    let system = pods.unreadyPods.filter { $0.namespace == "kube-system" }
    let shown = (system + pods.unreadyPods.filter { $0.namespace != "kube-system" }).prefix(
      Self.maxShownPods)
    var lines = ["  \(style.paint("pods not ready: \(pods.notReady)", .yellow))"]
    lines += shown.map { pod in
      let node = pod.node.map { " on \($0)" } ?? ""
      return printable("    \(pod.namespace)/\(pod.name)  \(pod.ready) \(pod.reason)\(node)")
    }
    if pods.notReady > shown.count { lines.append("    and \(pods.notReady - shown.count) more") }
    return lines.map { $0 + "\n" }.joined()
  }

  private func problemsSection(_ report: StatusReport) -> String {
    let text = DiagnosticText(style: style)
    let problems = groupingWarnings(report.problems)
    let shown = problems.prefix(Self.maxShownProblems)
    let rest = problems.count - shown.count
    return text.render(Array(shown))
      + (rest > 0 ? "and \(rest) more; use --json to list all problems\n" : "")
  }

  /// Merges identical warnings from different hosts into one warning.
  private func groupingWarnings(_ problems: [Diagnostic]) -> [Diagnostic] {
    let warnings = problems.filter { $0.severity != .error }.groups { warning -> Diagnostic in
      guard case .host(let host, _) = warning.place else { return warning }
      var shared = warning
      shared.place = nil
      shared.summary = warning.summary.replacingName(host.rawValue, with: "")
      return shared
    }
    return problems.filter { $0.severity == .error }
      + warnings.map { _, equal -> Diagnostic in
        let hosts = equal.compactMap { warning -> String? in
          if case .host(let host, _) = warning.place { host.rawValue } else { nil }
        }
        var first = equal[0]
        if hosts.count > 1 { first.summary += " (also on \(nameRanges(Array(hosts.dropFirst()))))" }
        return first
      }
  }
}

/// Renders the upgrade status deterministically, as a table with one row per node.
struct UpgradeStatusText {
  var style = Style.plain

  func render(_ status: UpgradeStatus) -> String {
    let header = ["NODE", "ROLE", "FROM", "TO", "READY", "CORDONED", "PLAN", "JOB", "REASON"]
    let rows = status.nodes.map { row in
      [
        row.node, row.role, row.from, row.to ?? "-", row.isReady ? "yes" : "no",
        row.cordoned.map { $0 == "somebody" ? "externally" : "by \($0)" } ?? "-",
        row.mark == "left out" ? "skipped" : row.mark, row.job ?? "-", row.reason ?? "-",
      ].map(printable)
    }
    let lines = tableLines([header] + rows)
    let table = ([style.paint(lines[0], .faint)] + lines.dropFirst()).map { $0 + "\n" }.joined()
    return table + "\n" + lastLine(status)
  }

  /// Returns the overall state of the upgrade in one line.
  private func lastLine(_ status: UpgradeStatus) -> String {
    let done = status.nodes.count { $0.to == nil }
    let all = status.nodes.count
    let finalVersion = status.hop == status.wanted ? "" : " (final version: \(status.wanted))"
    switch status.state {
    case .done: return style.paint("Done.", .green) + " \(all) nodes run \(status.hop).\n"
    case .underWay:
      let notReady = status.nodes.filter { !$0.isReady }.map(\.node)
      if done == all, !notReady.isEmpty {
        return style.paint("Not healthy.", .yellow)
          + " \(all) nodes run \(status.hop); not ready: \(nameRanges(notReady)).\n"
      }
      return style.paint(status.hasStarted ? "In progress." : "Not started.", .yellow)
        + " \(done) of \(all) nodes run \(status.hop)\(finalVersion).\n"
    case .stuck:
      return style.paint(status.isRolledBack ? "Rolled back." : "Stuck.", .red)
        + " \(done) of \(all) nodes run \(status.hop)\(finalVersion).\n"
    }
  }
}
