@testable import HelixFailover

extension World {
  /// The node-bound volumes of a site, and the workloads that use them.
  struct Volumes {
    /// The time of the last write that the claims have; nil if they are empty or bound to another site's nodes.
    var data: Int?
    var isSchedulerDisabled = false
    var isPaused = false
    var mark: RestoreMark?

    var workloadsRun: Bool { !isSchedulerDisabled && !isPaused }
    var isServing: Bool { workloadsRun && data != nil }

    mutating func replaceEtcd(isCopy: Bool) {
      self = Volumes(isSchedulerDisabled: true, mark: isCopy ? nil : mark)
    }
  }

  struct Backup {
    var name: String
    var data: Int
  }

  /// Running workloads write to their volumes, which a schedule backs up.
  func runWorkloads(at name: String) {
    guard let place = places[name], place.volumes.workloadsRun else { return }
    guard place.volumes.data != nil else { return forbid("\(name) runs with empty volumes") }
    places[name]?.volumes.data = time
    if place.reads, time % 7 == 0 { backups.append(Backup(name: "b\(time)", data: time)) }
  }

  private func volumes(at name: String) throws -> Volumes {
    guard state(of: name) == .running, let place = places[name] else { throw Refusal() }
    return place.volumes
  }

  /// Like the real check, it finds no mark at an unreachable site.
  func awaitsRestore(at name: String) -> Bool {
    places[name].map { $0.isOn && $0.isReachable && $0.volumes.mark != nil } ?? false
  }

  func backUp(at name: String) throws -> String {
    let volumes = try volumes(at: name)
    guard !happens(10), volumes.workloadsRun else { throw Refusal() }
    if volumes.data == nil { forbid("the final backup at \(name) is empty") }
    backups.append(Backup(name: "final\(time)", data: volumes.data ?? 0))
    return "final\(time)"
  }

  /// Starts the nodes, on which the pods of restored namespaces run at once.
  func startEKS(_ name: String) throws {
    guard var place = places[name] else { return }
    let isOwn = [history.last?.place, history.last?.restore?.source].contains(name)
    guard isOwn || place.volumes.data == nil else { throw Refusal() }
    if !place.hasMachines { place.volumes = Volumes(isPaused: true, mark: .paused) }
    (place.hasMachines, place.isPaused, place.runs) = (true, false, place.volumes.data != nil)
    places[name] = place
  }

  func markOwnData(at name: String) throws {
    try prepare(name)
    if places[name]?.volumes.mark != .unpaused { places[name]?.volumes.mark = .stopped }
  }

  func pause(at name: String) throws {
    guard let mark = try volumes(at: name).mark, mark != .paused else { return }
    places[name]?.volumes.isPaused = true
    places[name]?.volumes.mark = .paused
  }

  func replaceClaims(at name: String) throws {
    let volumes = try volumes(at: name)
    if volumes.isServing { forbid("the claims at \(name) are replaced while workloads write") }
    places[name]?.volumes.mark = volumes.mark ?? .paused
    places[name]?.volumes.data = nil
  }

  func restoreFiles(from backup: String, at name: String) throws {
    _ = try volumes(at: name)
    guard !happens(20) else { throw Refusal() }
    if history.last?.restore?.backup != backup { forbid("\(backup) is not the recorded backup") }
    let data = backups.first { $0.name == backup }?.data ?? 0
    // A move that has stopped a site after its final backup has promised to restore that data.
    let promised = history.compactMap { $0.restore?.backup }.last { $0.hasPrefix("final") }
    if let final = backups.first(where: { $0.name == promised }), data < final.data {
      forbid("\(backup) is older than \(final.name)")
    }
    places[name]?.volumes.data = data
    guard name == eks else { return }
    places[name]?.data = time
    places[name]?.runs = true
    places[name]?.hasServed = true
  }

  func resume(at name: String) throws {
    guard restoresVolumes else { return }
    _ = try volumes(at: name)
    places[name]?.volumes.isPaused = false
  }
}
