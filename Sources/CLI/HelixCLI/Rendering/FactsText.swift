import HelixModel
import HelixRun
import HelixStatus

/// Renders host facts as one block per host.
struct FactsText {
  private typealias Line = (name: String, text: String)

  var style = Style.plain

  func render(_ report: FactsReport) -> String {
    report.entries.compactMap { host, entry in
      guard case .known(let facts) = entry else { return nil }
      return render(facts, of: host)
    }.joined(separator: "\n")
  }

  private func render(_ facts: HostFacts, of host: HostName) -> String {
    let lines =
      machineLines(facts) + networkLines(facts.network) + softwareLines(facts)
      + identityLines(facts)
    let width = lines.map(\.name.count).max() ?? 0
    let body = lines.map { line in
      let gap = String(repeating: " ", count: width - line.name.count + 2)
      return "  \(style.paint(line.name, .faint))\(gap)\(printable(line.text))\n"
    }
    return style.paint(host.rawValue, .bold) + "\n" + body.joined()
  }

  private func machineLines(_ facts: HostFacts) -> [Line] {
    let machine = facts.machine
    return [
      ("system", facts.system.name), ("kernel", facts.system.kernel),
      (
        "machine",
        commaSeparated([
          machine.architecture, machine.cpus.map { $0 == 1 ? "1 CPU" : "\($0) CPUs" },
          machine.virtualisation == "none" ? "bare metal" : machine.virtualisation,
        ])
      ),
      ("memory", usageDescription(facts.memory)),
      ("swap", facts.swap.total == 0 ? "none" : usageDescription(facts.swap)),
      ("root disk", usageDescription(facts.rootDisk)),
    ]
  }

  private func networkLines(_ network: HostFacts.Network) -> [Line] {
    var rows = network.interfaces.sorted { $0.key < $1.key }.compactMap { name, addresses in
      // Skip link-local addresses. They exist on every bridge and pod interface, and are not used to reach the host.
      let routable = addresses.filter { !$0.hasPrefix("fe80:") }
      return routable.isEmpty ? nil : "\(name) \(routable.joined(separator: " "))"
    }
    if rows.isEmpty { rows = [network.addresses.joined(separator: " ")] }
    let routes = network.defaultRoutes.map { route in
      "\(route.gateway.map { "\($0) " } ?? "")on \(route.interface)"
        + (route.address.map { " from \($0)" } ?? "")
    }
    return labelledLines("addresses", rows) + labelledLines("default route", routes)
  }

  private func softwareLines(_ facts: HostFacts) -> [Line] {
    [
      ("systemd", facts.systemd.map { commaSeparated([$0.version, $0.state]) } ?? "none"),
      ("k3s", facts.k3s.map(k3sDescription) ?? "none"),
    ] + labelledLines("needs root", facts.needsRoot.map { [commaSeparated($0)] } ?? [])
  }

  private func k3sDescription(_ k3s: HostFacts.K3s) -> String {
    let services = k3s.services.sorted { $0.key < $1.key }.map { name, service in
      "\(name) \(service.state)\(service.enabled ? "" : " (not enabled)")"
    }
    let etcd = k3s.etcdHealthy.map { $0 ? "etcd healthy" : "etcd unhealthy" }
    let version = k3s.version ?? (k3s.sha256 == nil ? "no binary" : "unknown version")
    return commaSeparated([version] + services + [etcd])
  }

  private func identityLines(_ facts: HostFacts) -> [Line] {
    let login = facts.login
    return [
      (
        "login",
        login.through.map { "\(login.user), becomes \(login.runsAs) with \($0)" } ?? login.user
      ),
      ("hostname", facts.hostname), ("machine-id", facts.machineID), ("boot-id", facts.bootID),
      ("uptime", facts.uptime.map { DurationText(seconds: $0).twoUnits(upTo: .days) } ?? "unknown"),
      ("clock", clockDescription(facts.clock)),
      ("time zone", facts.timezone ?? "unknown"),
    ]
  }
}

// MARK: - Formatting

extension FactsText {
  private func labelledLines(_ name: String, _ rows: [String]) -> [Line] {
    rows.enumerated().map { ($0 == 0 ? name : "", $1) }
  }

  private func commaSeparated(_ words: [String?]) -> String {
    words.compactMap(\.self).joined(separator: ", ")
  }

  private func usageDescription(_ space: HostFacts.Space) -> String {
    guard let total = space.total else { return "unknown" }
    return commaSeparated([
      formattedSize(total), space.available.map { "\(formattedSize($0)) available" },
    ])
  }

  private func formattedSize(_ bytes: Int) -> String {
    guard bytes >= 1 << 30 else { return "\(bytes >> 20) MiB" }
    let tenths = (bytes * 10 + (1 << 29)) >> 30
    return "\(tenths / 10).\(tenths % 10) GiB"
  }

  private func clockDescription(_ clock: HostFacts.Clock) -> String {
    let time = UTCTimestamp.text(seconds: Int(clock.time))
    guard let offset = clock.offset else { return time }
    // Treat offsets of up to 2 seconds as in sync, because network latency can cause them.
    guard abs(offset) > 2 else { return "\(time), in sync with this machine" }
    return "\(time), \(abs(offset)) s \(offset > 0 ? "ahead of" : "behind") this machine"
  }
}
