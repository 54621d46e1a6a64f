@testable import HelixClusterRecord
import HelixModel

/// The effects of the phases on the sites.
extension MoveSimulation {
  func prepare(_ name: SiteName) throws {
    sites[name]?.disks.inFinalBackup = []
    guard name != eks else { return try startEKS(name) }
    guard name != .home else {
      guard let home = sites[name], home.isPoweredOn, home.isReachable else { throw Refusal() }
      return
    }
    sites[name]?.hasMachines = true
    guard sites[name]?.areMachinesStopped == true else { return }
    sites[name]?.areMachinesStopped = false
    // Restarted servers read the cluster record before k3s starts.
    guard var site = sites[name] else { return }
    readRecord(&site, at: name)
    site.isRunning = !site.isFenced && site.data != nil
    sites[name] = site
  }

  @discardableResult
  func save(at name: SiteName) -> ClusterRecord.Snapshot {
    let snapshot = ClusterRecord.Snapshot(
      name: "s\(time)", folder: name.rawValue, saved: time, from: name.rawValue)
    snapshots.append(snapshot)
    return snapshot
  }

  func install(at name: SiteName) throws {
    guard !chance(percent: 10) else { throw Refusal() }
    sites[name]?.hasK3s = true
  }

  func verify(_ snapshot: ClusterRecord.Snapshot, at name: SiteName) throws {
    guard !chance(percent: 10) else { throw Refusal() }
    sites[name]?.verifiedSnapshots.insert(snapshot.name)
  }

  func stop(_ name: SiteName, generation: Int) {
    // The AWS API can always stop a target, but the primary site must be reachable.
    guard name != .home || sites[name]?.isReachable == true else { return }
    sites[name]?.isRunning = false
    if name == .home {
      sites[name]?.isFenced = true
      sites[name]?.generation = generation
    }
    let areMachinesStopped = name != .home && sites[name]?.hasMachines == true
    sites[name]?.areMachinesStopped = areMachinesStopped
  }

  func restore(_ snapshot: ClusterRecord.Snapshot, at name: SiteName, isCopy: Bool) throws {
    try prepare(name)
    // Check only the active site. A stale primary site is allowed to be running, because the restore stops it.
    if sites[name]?.isRunning == true, history.last?.place == name {
      recordViolation("\(name) is serving, but is overwritten with \(snapshot.name)")
    }
    if !isCopy {
      if sites[name]?.hasK3s != true
        || sites[name]?.verifiedSnapshots.contains(snapshot.name) != true
      {
        recordViolation("\(name) has not proved that it can restore \(snapshot.name)")
      }
      guard let record = history.last, record.stage == .moving, record.snapshot == snapshot else {
        return recordViolation("\(snapshot.name) was not chosen")
      }
      let former = sites[record.place]
      if former?.isRunning == true, former?.canReadRecord == true, former?.isReachable == true,
        !isRecordDamaged
      {
        recordViolation("\(record.place) still serves")
      }
    }
    sites[name]?.data = snapshot.saved
    sites[name]?.isDrillCopy = isCopy
    sites[name]?.needsHook = hasHook && !isCopy
    sites[name]?.isRunning = isCopy
    sites[name]?.hasPassedChecks = false
    sites[name]?.volumes.replaceEtcd(isCopy: isCopy)
    sites[name]?.disks.replaceEtcd()
  }

  func start(_ name: SiteName, generation: Int) throws {
    try prepare(name)
    if sites[name]?.volumes.mark == .intended { sites[name]?.volumes.mark = nil }
    // The random failure simulates a setting that prevents k3s from starting.
    guard sites[name]?.data != nil, !chance(percent: 10) else { throw Refusal() }
    if sites[name]?.isDrillCopy == true { recordViolation("a drill's copy is serving") }
    sites[name]?.isRunning = true
    sites[name]?.hasServed = true
    sites[name]?.isFenced = false
    sites[name]?.generation = generation
  }

  func check(_ name: SiteName) throws {
    guard sites[name]?.isRunning == true else { throw Refusal() }
    if restoresVolumes, sites[name]?.volumes.isServing != true {
      recordViolation("traffic goes to \(name), whose workloads do not run with their data")
    }
    if name != .home, sites[name]?.disks.retainsFormerVolumes != true {
      recordViolation("deleting an excluded claim at \(name) would delete its only copy")
    }
    sites[name]?.hasPassedChecks = true
    sites[name]?.disks.inFinalBackup = []
  }

  func terminate(_ other: SiteName, activeSite name: SiteName) {
    if sites[other]?.hasServed == true, sites[name]?.hasPassedChecks != true {
      recordViolation(
        "the machines of \(other) are terminated, and \(name) has not passed its checks")
    }
    if restoresVolumes, sites[other]?.volumes.data != nil, sites[name]?.volumes.data == nil {
      recordViolation("the disks of \(other) are deleted, and \(name) does not have the volumes")
    }
    checkDeletion(ofDisksAt: other)
    sites[other] = SimulatedSite()
  }
}
