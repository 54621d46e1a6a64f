import HelixCluster
import HelixClusterRecord
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Stops k3s on a host because another site is active.
///
/// If `movedTo` is nil, the resource allows k3s to start again instead.
struct K3sStop: Resource {
  let host: HostName
  let movedTo: SiteName?
  var cleanup = NetworkCleanup.withoutEndpoint

  var address: ResourceAddress { ResourceAddress(host: host, kind: "k3s-place") }
  var requiredFacts: [FactQuery] { [FactQuery(K3sHostState.fact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try facts.read(K3sHostState.fact, on: host)
    let runs = state.units.values.contains { $0.isActive || $0.isStarting || $0.isEnabled }
    guard state.failoverSite != movedTo?.rawValue || movedTo != nil && runs else {
      return .unchanged(reason: movedTo == nil ? "k3s is allowed to start" : "k3s is not running")
    }
    let title = movedTo == nil ? "allow k3s to start on \(host)" : "stop k3s on \(host)"
    return .change(
      ResourceChange(
        .update,
        fields: [
          FieldChange(
            "cluster", before: state.failoverSite ?? "here", after: movedTo?.rawValue ?? "here")
        ],
        reason: movedTo.map { "cluster belongs at site \($0)" } ?? "this site is the active site",
        disruption: movedTo == nil ? nil : "stops k3s and all pods on \(host)",
        steps: [
          step(
            movedTo == nil ? "free" : "stop", title, on: host,
            [movedTo.map(stop) ?? allowStart], timeout: 300)
        ]))
  }

  func outcome(
    whenUnreachable cause: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    guard movedTo != nil else { return .deferred(cause) }
    return .deferred(
      Diagnostic(
        "\(host) is unreachable, so k3s may still be running on it",
        reason: cause.summary,
        remedy:
          "power off the host, unless it is a server that can read the cluster record;"
          + " such a server stops k3s itself",
        at: .host(host, address: nil)))
  }

  /// Waits for a running active-site check, and removes the fence.
  ///
  /// That check stops k3s 30 s after it has detected a move. A restore at the active site can start k3s sooner.
  /// Stopping the check instead could leave pods running whose network it has already removed.
  private var allowStart: Instruction {
    .run(
      script: """
        check_pid() { systemctl show --value --property MainPID helix-place.service; }
        pid=$(check_pid)
        while [ "${pid:-0}" != 0 ] && [ "$(check_pid)" = "$pid" ]; do sleep 1; done
        rm -f \(K3sPaths.movedMarker)
        """)
  }

  func stop(activeSite: SiteName) -> Instruction {
    .run(
      titled: "stop k3s and all containers",
      renderScript(.fenceHost(activeSite: activeSite.rawValue, arguments: cleanup.arguments)))
  }
}

/// Stores the cluster record's generation on a server when the server is fenced or unfenced.
///
/// This prevents an older record from undoing the change, even if the server is powered off before it reads the current
/// record.
struct StoredGeneration: Resource {
  let host: HostName
  let generation: Int

  var address: ResourceAddress { ResourceAddress(host: host, kind: "k3s-place-generation") }
  var requiredFacts: [FactQuery] { [FactQuery(InstalledSiteCheck.fact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let seen = try facts.read(InstalledSiteCheck.fact, on: host).generation
    guard seen ?? -1 < generation else {
      return .unchanged(reason: "stored generation is up to date")
    }
    return .change(
      ResourceChange(
        .update,
        fields: [FieldChange("generation", before: seen.map { "\($0)" }, after: "\(generation)")],
        reason: "the server must ignore older cluster records",
        steps: [
          // Ignore write errors, because a full or read-only disk must not prevent a failover.
          step(
            "write", "store the generation of the cluster record on \(host)", on: host,
            run: renderScript("\(ScriptLibrary.siteGeneration)\nremember \(generation) || true"))
        ]))
  }
}
