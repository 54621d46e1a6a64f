@testable import HelixFailover
@testable import HelixRun

extension World {
  /// What one run does in the world.
  struct Hands: ClusterSites {
    let world: World
    let held: HeldRecord

    var restoresVolumes: Bool { world.restoresVolumes }

    func install(at place: String) async throws {
      try await world.step(held, "install at \(place)") { try $0.install(at: place) }
    }

    func verify(_ snapshot: ClusterRecord.Snapshot, at place: String) async throws {
      try await world.step(held, "verify at \(place)") { try $0.verify(snapshot, at: place) }
    }

    func prepare(_ place: String) async throws {
      try await world.step(held, "prepare \(place)") { try $0.prepare(place) }
    }

    func saveLastSnapshot(at place: String) async throws -> ClusterRecord.Snapshot {
      try await world.step(held, "ask \(place)") { world in
        guard world.state(of: place) == .running else { throw Refusal() }
      }
      return await world.save(at: place)
    }

    func keep(_ snapshot: ClusterRecord.Snapshot) async throws -> ClusterRecord.Snapshot {
      var kept = snapshot
      kept.folder = "kept"
      return kept
    }

    func stop(_ place: String, movedTo destination: String) async throws {
      let generation = await held.record.number
      try await world.step(held, "stop \(place)") { $0.stop(place, generation: generation) }
    }

    func restore(_ snapshot: ClusterRecord.Snapshot, at place: String) async throws {
      if restoresVolumes {
        try await world.step(held, "mark \(place)") {
          try $0.prepare(place)
          $0.places[place]?.volumes.mark = .unpaused
        }
      }
      try await world.step(held, "restore \(snapshot.name) at \(place)") {
        try $0.restore(snapshot, at: place, isCopy: false)
      }
    }

    func start(_ place: String) async throws {
      let generation = await held.record.number
      try await world.step(held, "start \(place)") { try $0.start(place, generation: generation) }
    }

    func join(_ place: String) async throws {
      try await world.step(held, "join \(place)") {
        $0.places[place]?.volumes.isSchedulerDisabled = false
      }
    }

    func awaitsRestore(at place: String) async throws -> Bool {
      await world.awaitsRestore(at: place)
    }

    func backUpVolumes(at place: String) async throws -> String {
      try await world.step(held, "ask \(place) for a backup") { _ in }
      return try await world.backUp(at: place)
    }

    func pauseWorkloads(at place: String) async throws {
      try await world.step(held, "pause \(place)") { try $0.pause(at: place) }
    }

    func selectBackup(at place: String, recorded: String?) async throws -> String {
      try await world.step(held, "list backups at \(place)") { _ in }
      let newest = await world.backups.last?.name ?? ""
      return recorded ?? newest
    }

    func restoreVolumes(from backup: String, at place: String) async throws {
      try await world.step(held, "replace claims at \(place)") { try $0.replaceClaims(at: place) }
      try await world.step(held, "restore volumes at \(place)") {
        try $0.restoreFiles(from: backup, at: place)
      }
      try await world.step(held, "unmark \(place)") { $0.places[place]?.volumes.mark = nil }
    }

    func resumeWorkloads(at place: String) async throws {
      try await world.step(held, "resume \(place)") { try $0.resume(at: place) }
    }

    func moveAutoscaling(to place: String) async throws {
      try await world.step(held, "move autoscaling") { world in
        if world.history.last?.place != place || world.history.last?.restore != nil {
          world.forbid("pool machines change while they may have or get the only copy of a volume")
        }
      }
    }

    func hasEtcd(_ place: String) -> Bool { place != world.eks }

    func markOwnData(at place: String) async throws {
      try await world.step(held, "mark \(place)") { try $0.markOwnData(at: place) }
    }

    func switchTraffic(to place: String) async throws {
      try await world.step(held, "send users to \(place)") { try $0.check(place) }
    }

    func terminateMachines(except place: String) async throws {
      try await world.step(held, "end all but \(place)") { $0.terminateMachines(except: place) }
    }

    func terminateMachines(of target: String) async throws {
      let active = await held.record.place
      try await world.step(held, "end \(target)") { $0.terminate([target], activeSite: active) }
    }

    func drill(_ snapshot: ClusterRecord.Snapshot, at place: String) async throws {
      try await world.step(held, "copy \(snapshot.name) to \(place)") {
        $0.terminateMachines(except: ClusterRecord.home)
        try $0.prepare(place)
        try $0.restore(snapshot, at: place, isCopy: true)
      }
    }
  }
}
