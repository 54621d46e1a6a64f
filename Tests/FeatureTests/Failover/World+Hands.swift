@testable import HelixFailover
@testable import HelixRun

extension World {
  /// What one run does in the world.
  struct Hands: ClusterSites {
    let world: World
    let held: HeldRecord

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
      try await world.step(held, "restore \(snapshot.name) at \(place)") {
        try $0.restore(snapshot, at: place, isCopy: false)
      }
    }

    func start(_ place: String) async throws {
      let generation = await held.record.number
      try await world.step(held, "start \(place)") { try $0.start(place, generation: generation) }
    }

    func join(_ place: String) async throws {
      try await world.step(held, "join \(place)") { _ in }
    }

    func switchTraffic(to place: String) async throws {
      try await world.step(held, "send users to \(place)") { try $0.check(place) }
    }

    func terminateMachines(except place: String) async throws {
      try await world.step(held, "end all but \(place)") { $0.terminateMachines(except: place) }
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
