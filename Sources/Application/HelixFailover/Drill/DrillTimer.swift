import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Installs the power-off timer on every machine of a drill.
struct InstallDrillTimer: ClusterOperation {
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    DrillTimer.all(servers: spec.k3s.servers, agents: spec.k3s.agents)
  }
}

/// A systemd timer that powers a machine off unless its drill keeps renewing it.
///
/// EC2 then stops the instance. Its Auto Scaling group does not replace it, because aws-start-machines.sh suspends
/// ReplaceUnhealthy (Amazon EC2 Auto Scaling User Guide, "Considerations for suspending processes").
struct DrillTimer: Resource {
  /// The request that restarts the countdown.
  ///
  /// It is not a phase, because it runs at the same time as the phases.
  static let renewal: FactRequest = Fact<Bool>(
    "drill-timer", command: Script(script("renew")),
    parse: { (answer) throws(Diagnostic) in answer.status == 0 }, summary: { "\($0)" }
  ).request

  let host: HostName
  var dependencies: [Dependency] = []

  var address: ResourceAddress { ResourceAddress(host: host, kind: "drill-timer") }
  var requiredFacts: [FactQuery] { [FactQuery(DrillFirewall.isInstalledFact, on: host)] }

  /// Returns the timers of all machines.
  ///
  /// The servers come first, because a failover waits only for them before it looks for a drill's machines.
  static func all(servers: [HostName], agents: [HostName]) -> [DrillTimer] {
    let first: [DrillTimer] = servers.map { DrillTimer(host: $0) }
    let after = Dependency.on(first.map(\.address))
    return first + agents.map { DrillTimer(host: $0, dependencies: after) }
  }

  /// Starts a task that calls `renew` until it is cancelled.
  ///
  /// The first call is immediate, so that even a short drill exercises the renewal.
  static func startRenewing(
    every interval: Duration = .seconds(300), _ renew: @escaping @Sendable () async throws -> Void
  ) -> Task<Void, any Error> {
    Task<Void, any Error> {
      while true {
        // A machine may be rebooting, and many attempts fit into one countdown.
        try? await renew()
        try await Task.sleep(for: interval)
      }
    }
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .create, fields: [FieldChange("powers off", after: "1 h after the drill's last renewal")],
        reason: "the instances of a killed drill would keep running",
        steps: [
          step(
            "install", "install the power-off timer on \(host)", on: host,
            run: Self.script("install"))
        ]))
  }

  static func script(_ action: String) -> String {
    renderScript(.drillTimer(action: action, directory: DrillFirewall.directory))
  }
}

extension FailoverSites {
  /// Installs the timers, and renews them until the drill ends.
  func startDrillTimers(at site: Site) async throws {
    try await runner.apply("install the power-off timer", InstallDrillTimer(), at: site)
    drillTimerRenewal = DrillTimer.startRenewing { try await site.renewDrillTimers() }
  }
}
