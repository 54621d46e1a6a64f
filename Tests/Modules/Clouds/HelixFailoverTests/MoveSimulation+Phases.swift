@testable import HelixClusterRecord
@testable import HelixFailover

extension MoveSimulation {
  /// The phases of one run at the simulated sites.
  struct Phases: ClusterSites {
    let simulation: MoveSimulation
    let held: HeldRecord

    var restoresVolumes: Bool { simulation.restoresVolumes }
    var skipsChecks: Bool { simulation.skipsChecks }
    var siteTargets: [SiteName] { ["a", "b"] }

    func install(at site: SiteName) async throws {
      try await simulation.step(held, "install at \(site)") { try $0.install(at: site) }
    }

    func verify(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws {
      try await simulation.step(held, "verify at \(site)") { try $0.verify(snapshot, at: site) }
    }

    func prepare(_ site: SiteName) async throws {
      try await simulation.step(held, "prepare \(site)") { try $0.prepare(site) }
    }

    func saveLastSnapshot(at site: SiteName) async throws -> ClusterRecord.Snapshot {
      try await simulation.step(held, "save a snapshot at \(site)") { simulation in
        guard simulation.state(of: site) == .running else { throw Refusal() }
      }
      return await simulation.save(at: site)
    }

    func preserveSnapshot(_ snapshot: ClusterRecord.Snapshot) async throws -> ClusterRecord.Snapshot
    {
      var kept = snapshot
      kept.folder = "kept"
      return kept
    }

    func stop(_ site: SiteName, movedTo destination: SiteName) async throws {
      let generation = await held.record.number
      try await simulation.step(held, "stop \(site)") { $0.stop(site, generation: generation) }
    }

    func restore(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws {
      if restoresVolumes {
        try await simulation.step(held, "mark \(site)") {
          try $0.prepare(site)
          let isIntact = $0.sites[site]?.data != nil && !$0.awaitsRestore(at: site)
          $0.sites[site]?.volumes.mark = isIntact ? .intended : .unpaused
        }
      }
      try await simulation.step(held, "restore \(snapshot.name) at \(site)") {
        try $0.restore(snapshot, at: site, isCopy: false)
      }
    }

    func start(_ site: SiteName, keepsPoolNodes: Bool) async throws {
      let generation = await held.record.number
      try await simulation.step(held, "start \(site)") {
        try $0.start(site, generation: generation)
        if site == .home { $0.pool.keepsNodes = keepsPoolNodes }
      }
    }

    func startPoolMachines() async throws { await simulation.startPool() }

    func stopPoolMachines(runningAt target: SiteName) async throws { await simulation.stopPool() }

    func join(_ site: SiteName) async throws {
      try await simulation.step(held, "join \(site)") {
        $0.requireHook(beforeSchedulingAt: site)
        $0.sites[site]?.volumes.isSchedulerDisabled = false
      }
    }

    func awaitsRestore(at site: SiteName) async throws -> Bool {
      await simulation.awaitsRestore(at: site)
    }

    func backUpVolumes(at site: SiteName) async throws -> String {
      try await simulation.step(held, "ask \(site) for a backup") { _ in }
      return try await simulation.backUp(at: site)
    }

    func pauseWorkloads(at site: SiteName) async throws {
      try await simulation.step(held, "pause \(site)") { try $0.pause(at: site) }
    }

    func selectBackup(at site: SiteName, recorded: String?) async throws -> String {
      try await simulation.step(held, "list backups at \(site)") { _ in }
      let newest = await simulation.backups.last?.name ?? ""
      return recorded ?? newest
    }

    func restoreVolumes(from backup: String, at site: SiteName) async throws {
      try await simulation.step(held, "replace claims at \(site)") {
        try $0.replaceClaims(at: site)
      }
      try await simulation.step(held, "restore volumes at \(site)") {
        try $0.restoreFiles(from: backup, at: site)
      }
      try await simulation.step(held, "unmark \(site)") { $0.sites[site]?.volumes.mark = nil }
    }

    func resumeWorkloads(at site: SiteName) async throws {
      try await simulation.step(held, "resume \(site)") { try $0.resume(at: site) }
    }

    func moveAutoscaling(to site: SiteName) async throws {
      try await simulation.step(held, "move autoscaling") { simulation in
        if simulation.history.last?.place != site || simulation.history.last?.restore != nil {
          simulation.recordViolation(
            "pool machines change while they may have or get the only copy of a volume")
        }
        simulation.requireApprovedLoss(at: site, before: "pool machines are deleted")
      }
    }

    func hasEtcd(_ site: SiteName) -> Bool { site != simulation.eks }

    func markVolumeRestorePending(at site: SiteName) async throws {
      try await simulation.step(held, "mark \(site)") { try $0.markVolumeRestorePending(at: site) }
    }

    func switchTraffic(to site: SiteName) async throws {
      try await simulation.step(held, "switch traffic to \(site)") { try $0.check(site) }
    }

    func isEveryClaimBackedUp(at site: SiteName, by backup: String?) async -> Bool {
      await simulation.sites[site]?.disks.inFinalBackup == simulation.claims
    }

    func protectDataLeftBehind(at target: SiteName) async throws {
      try await simulation.step(held, "protect at \(target)") {
        $0.sites[target]?.disks.retainsFormerVolumes = true
      }
    }

    func approveDataLoss(at site: SiteName) async throws {
      try await simulation.step(held, "approve the loss at \(site)") {
        guard !$0.chance(percent: 5) else { throw Refusal() }
        $0.sites[site]?.disks.isLossApproved = true
      }
    }

    func backUpAfterFailback() async throws {
      try await simulation.step(held, "back up after the failback") { _ in }
    }

    func hasDisks(_ target: SiteName) async throws -> Bool {
      await simulation.sites[target]?.hasMachines == true
    }

    func snapshotDisks(of target: SiteName) async throws -> Bool {
      try await simulation.step(held, "snapshot the disks of \(target)") {
        $0.snapshotDisks(of: target)
      }
      return !simulation.deniesDiskSnapshots
    }

    func keepDisks(of target: SiteName) async throws {
      try await simulation.step(held, "keep the disks of \(target)") { $0.keepDisks(of: target) }
    }

    func terminateMachines(of target: SiteName) async throws {
      let active = await held.record.place
      try await simulation.step(held, "terminate \(target)") {
        $0.terminate(target, activeSite: active)
      }
    }

    func drill(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws {
      try await simulation.step(held, "copy \(snapshot.name) to \(site)") {
        try $0.prepare(site)
        try $0.restore(snapshot, at: site, isCopy: true)
      }
    }
  }
}
