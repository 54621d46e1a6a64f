@testable import HelixFailover

extension MoveSimulation {
  /// The phases of one run at the simulated sites.
  struct Phases: ClusterSites {
    let simulation: MoveSimulation
    let held: HeldRecord

    var restoresVolumes: Bool { simulation.restoresVolumes }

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
          $0.sites[site]?.volumes.mark = .unpaused
        }
      }
      try await simulation.step(held, "restore \(snapshot.name) at \(site)") {
        try $0.restore(snapshot, at: site, isCopy: false)
      }
    }

    func start(_ site: SiteName) async throws {
      let generation = await held.record.number
      try await simulation.step(held, "start \(site)") {
        try $0.start(site, generation: generation)
      }
    }

    func join(_ site: SiteName) async throws {
      try await simulation.step(held, "join \(site)") {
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
      }
    }

    func hasEtcd(_ site: SiteName) -> Bool { site != simulation.eks }

    func markVolumeRestorePending(at site: SiteName) async throws {
      try await simulation.step(held, "mark \(site)") { try $0.markVolumeRestorePending(at: site) }
    }

    func switchTraffic(to site: SiteName) async throws {
      try await simulation.step(held, "switch traffic to \(site)") { try $0.check(site) }
    }

    func terminateMachines(except site: SiteName) async throws {
      try await simulation.step(held, "terminate all but \(site)") {
        $0.terminateMachines(except: site)
      }
    }

    func terminateMachines(of target: SiteName) async throws {
      let active = await held.record.place
      try await simulation.step(held, "terminate \(target)") {
        $0.terminate([target], activeSite: active)
      }
    }

    func drill(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws {
      try await simulation.step(held, "copy \(snapshot.name) to \(site)") {
        $0.terminateMachines(except: .home)
        try $0.prepare(site)
        try $0.restore(snapshot, at: site, isCopy: true)
      }
    }
  }
}
