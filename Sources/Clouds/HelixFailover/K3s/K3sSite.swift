import HelixAWS
import HelixApp
import HelixClusterRecord
import HelixModel
import HelixVolumes

/// A site that runs k3s: the primary site or an EC2 target.
struct K3sSite: SitePlatform {
  let name: SiteName
  let home: Site
  let hasEtcd = true

  func hosts() throws -> Site {
    name == .home ? home : try Site(home.hostsFile(of: name).path, home.settings)
  }

  func objects() async throws -> ClusterObjects { try await hosts().objects() }

  func prepare(in move: FailoverSites) async throws {
    guard name == .home else {
      try await startMachines(for: .failover, in: move)
      return try await prepareNewMachines(in: move)
    }
    try await logIn()
    let active = await move.heldRecord.record.place
    // If the primary site is inactive, stop it first. Servers that could not read the cluster record may still be
    // running with stale data.
    if active != .home { try await stop(movedTo: active, in: move) }
  }

  func install(in move: FailoverSites) async throws {
    try await move.runner.apply("install k3s at site \(name)", InstallFirstServer(), at: hosts())
  }

  func stop(movedTo destination: SiteName, in move: FailoverSites) async throws {
    let fence = await FenceSite(movedTo: destination, generation: move.heldRecord.record.number)
    guard name != .home else {
      return try await move.runner.apply(
        "stop k3s at the primary site", fence, at: home, skipsUnreachableHosts: true)
    }
    // If the instances start again and cannot read the cluster record, only the fence keeps k3s stopped.
    if try await !cloudState().machines.all.isEmpty, let site = try? hosts() {
      try await move.runner.runBestEffort(
        "k3s was not disabled at \(name)", remedy: "do not start its instances yourself"
      ) {
        try await move.runner.apply(
          "stop k3s at \(name)", fence, at: site, skipsUnreachableHosts: true)
      }
    }
    try await move.runner.apply(
      "stop the instances of \(name)", TargetOperation.stopMachines(of: target), at: home)
  }

  /// Verifies that this machine can log in to every server of the site.
  func logIn(within limit: Duration = .zero) async throws {
    let deadline = ContinuousClock.now + limit
    var failures = try await hosts().survey().status.unreachableServers
    while !failures.isEmpty, ContinuousClock.now < deadline {
      try await Task.sleep(for: .seconds(5))
      failures = try await hosts().survey().status.unreachableServers
    }
    guard !failures.isEmpty else { return }
    let advice = Diagnostic(
      "cannot log in to the servers of \(name); nothing was stopped",
      reason: "the servers accept SSH only from the networks under \"allow\" in aws.yaml, and"
        + " only with the authorized-keys that were set when they were created",
      remedy:
        "add your network to \"allow\", or load one of those keys with ssh-add; then run \(.resume)"
    )
    throw Failure(.refused, failures + (name == .home ? [] : [advice]))
  }
}
