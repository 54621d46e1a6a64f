@testable import HelixClusterRecord
@testable import HelixVolumes

extension MoveSimulation {
  /// The node-bound volumes of a site, and the workloads that use them.
  struct Volumes {
    /// The time of the last write to the claims; nil if they are empty or bound to another site's nodes.
    var data: Int?
    var isSchedulerDisabled = false
    var isPaused = false
    var mark: RestoreMark?

    var areWorkloadsRunning: Bool { !isSchedulerDisabled && !isPaused }
    var isServing: Bool { areWorkloadsRunning && data != nil }

    mutating func replaceEtcd(isCopy: Bool) {
      self = Volumes(
        isSchedulerDisabled: true, mark: isCopy ? nil : mark == .intended ? .unpaused : mark)
    }
  }

  struct Backup {
    var name: String
    var data: Int
  }

  /// Simulates writes by running workloads, and scheduled backups.
  func runWorkloads(at name: SiteName) {
    guard let site = sites[name], site.volumes.areWorkloadsRunning else { return }
    guard site.volumes.data != nil else {
      return recordViolation("\(name) runs with empty volumes")
    }
    sites[name]?.volumes.data = time
    if site.canReadRecord, time % 7 == 0 { backups.append(Backup(name: "b\(time)", data: time)) }
  }

  private func volumes(at name: SiteName) throws -> Volumes {
    guard state(of: name) == .running, let site = sites[name] else { throw Refusal() }
    return site.volumes
  }

  /// Returns whether a restore is pending; false for an unreachable site, as in the real check.
  func awaitsRestore(at name: SiteName) -> Bool {
    sites[name].map { $0.isPoweredOn && $0.isReachable && $0.volumes.mark?.isPending == true }
      ?? false
  }

  func backUp(at name: SiteName) throws -> String {
    let volumes = try volumes(at: name)
    guard !chance(percent: 10), volumes.areWorkloadsRunning else { throw Refusal() }
    if volumes.data == nil { recordViolation("the final backup at \(name) is empty") }
    backups.append(Backup(name: "final\(time)", data: volumes.data ?? 0))
    backUpClaims(at: name)
    return "final\(time)"
  }

  /// Starts the EKS nodes, which immediately run the pods of restored namespaces.
  func startEKS(_ name: SiteName) throws {
    guard var site = sites[name] else { return }
    let isOwn = [history.last?.place, history.last?.restore?.source].contains(name)
    guard isOwn || site.volumes.data == nil else { throw Refusal() }
    if !site.hasMachines { site.volumes = Volumes(isPaused: true, mark: .paused) }
    (site.hasMachines, site.areMachinesStopped, site.isRunning) = (
      true, false, site.volumes.data != nil
    )
    sites[name] = site
  }

  func markVolumeRestorePending(at name: SiteName) throws {
    try prepare(name)
    if sites[name]?.volumes.mark != .unpaused { sites[name]?.volumes.mark = .stopped }
  }

  func pause(at name: SiteName) throws {
    guard let mark = try volumes(at: name).mark, mark != .paused else { return }
    sites[name]?.volumes.isPaused = true
    sites[name]?.volumes.mark = .paused
  }

  func replaceClaims(at name: SiteName) throws {
    let volumes = try volumes(at: name)
    if volumes.isServing {
      recordViolation("the claims at \(name) are replaced while workloads write")
    }
    requireApprovedLoss(at: name, before: "the claims are replaced")
    sites[name]?.volumes.mark = volumes.mark ?? .paused
    sites[name]?.volumes.data = nil
  }

  func restoreFiles(from backup: String, at name: SiteName) throws {
    _ = try volumes(at: name)
    guard !chance(percent: 20) else { throw Refusal() }
    if history.last?.restore?.backup != backup {
      recordViolation("\(backup) is not the recorded backup")
    }
    let data = backups.first { $0.name == backup }?.data ?? 0
    // After a final backup, a move must not restore older data.
    let promised = history.compactMap { $0.restore?.backup }.last { $0.hasPrefix("final") }
    if let final = backups.first(where: { $0.name == promised }), data < final.data {
      recordViolation("\(backup) is older than \(final.name)")
    }
    sites[name]?.volumes.data = data
    guard name == eks else { return }
    sites[name]?.data = time
    sites[name]?.isRunning = true
    sites[name]?.hasServed = true
  }

  func resume(at name: SiteName) throws {
    guard restoresVolumes else { return }
    _ = try volumes(at: name)
    sites[name]?.volumes.isPaused = false
  }
}
