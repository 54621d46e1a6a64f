import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// k3s on a host whose cluster lives elsewhere; or free to start, where `movedTo` is nil.
struct K3sStop: Resource {
  let host: HostName
  let movedTo: String?

  var address: ResourceAddress { ResourceAddress(host: host, kind: "k3s-place") }
  var requiredFacts: [FactQuery] { [FactQuery(K3sHostState.fact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try facts.read(K3sHostState.fact, on: host)
    let runs = state.units.values.contains { $0.isActive || $0.isStarting || $0.isEnabled }
    guard state.movedTo != movedTo || movedTo != nil && runs else {
      return .unchanged(reason: movedTo == nil ? "k3s may run here" : "k3s does not run")
    }
    let title = movedTo == nil ? "let k3s run on \(host)" : "stop k3s on \(host)"
    return .change(
      ResourceChange(
        .update,
        fields: [
          FieldChange("cluster", before: state.movedTo ?? "here", after: movedTo ?? "here")
        ],
        reason: movedTo.map { "the cluster goes on at \($0)" } ?? "the cluster is here again",
        disruption: movedTo == nil ? nil : "stops k3s and all pods on \(host)",
        steps: [
          step(
            movedTo == nil ? "free" : "stop", title, on: host,
            run: movedTo.map(stopping) ?? "rm -f \(K3sPaths.moved)", timeout: 300)
        ]))
  }

  func outcome(
    whenUnreachable silence: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    guard movedTo != nil else { return .deferred(silence) }
    return .deferred(
      Diagnostic(
        "\(host) cannot be reached, so k3s may still run there",
        reason: silence.summary,
        remedy:
          "a server that reads where the cluster lives stops by itself; switch off any other",
        at: .host(host, address: nil)))
  }

  /// Stops k3s and every container, keeps them from coming back with the machine, and leaves word of where
  /// the cluster is now.
  ///
  /// What can be done is done, though a disk may not be written to any more.
  private func stopping(for place: String) -> String {
    """
    status=0
    { mkdir -p /etc/rancher && echo \(shellQuoted(place)) >\(K3sPaths.moved); } || true
    for unit in k3s k3s-agent; do
      systemctl cat "$unit.service" >/dev/null 2>&1 || continue
      systemctl stop "$unit.service" || status=1
      systemctl disable --quiet "$unit.service" || true
    done
    \(NodeScripts.killing)
    exit "$status"
    """
  }
}

/// The generation of the record with which a move stops or starts a server, so that no older record reverses it.
///
/// The server may be switched off before it reads that record itself.
struct StoredGeneration: Resource {
  let host: HostName
  let generation: Int

  var address: ResourceAddress { ResourceAddress(host: host, kind: "k3s-place-generation") }
  var requiredFacts: [FactQuery] { [FactQuery(InstalledSiteCheck.fact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let seen = try facts.read(InstalledSiteCheck.fact, on: host).generation
    guard seen ?? -1 < generation else { return .unchanged(reason: "it has seen this generation") }
    return .change(
      ResourceChange(
        .update,
        fields: [FieldChange("generation", before: seen.map { "\($0)" }, after: "\(generation)")],
        reason: "the server must ignore older cluster records",
        steps: [
          // A disk that is full or read-only must not prevent a failover.
          step(
            "write", "store the generation of the cluster record on \(host)", on: host,
            run: "\(SiteCheckFiles.generationShell)\nremember \(generation) || true")
        ]))
  }
}
