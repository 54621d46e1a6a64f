import FoundationEssentials
import HelixAWS
import HelixApp
import HelixClusterRecord
import HelixModel
import HelixSpec
import HelixVolumes

/// The phases of a drill at an EC2 target.
extension K3sSite {
  func startDrill(_ snapshot: ClusterRecord.Snapshot, in move: FailoverSites) async throws {
    try await move.runner.apply(
      "update the stack of \(name)", UpdateStack(target: target, purpose: .drill), at: home)
    try await home.drillDeadline(of: target).set(with: move.runner)
    try await startMachines(for: .drill, in: move)
    // Prepare first, because a playbook that configures a firewall could remove the drill's rules.
    try await prepareNewMachines(in: move)
    try await move.runner.apply(
      "install the drill firewall", InstallDrillFirewall(target: move.target.target), at: hosts())
    try await move.verify(snapshot, at: name)
    try await move.restore(snapshot, at: name, disablesScheduler: true)
    try await move.runner.apply("start k3s", StartRestoredServer(), at: hosts())
    // This must come first, because Kubernetes deletes the snapshot's pods about a minute after their nodes.
    try await move.recordWorkloads(
      unreadyAt: Date(timeIntervalSince1970: Double(snapshot.saved)), at: hosts())
    let isolation = DrillIsolation(objects: try await objects(), target: move.target.target)
    try await move.runner.apply(isolation.phase, at: hosts())
    if move.restoresVolumes { try await pauseDrill(in: move) }
    try await move.runDrillHooks(for: snapshot, at: name)
    try await move.join(name)
    try await move.require(at: name) { $0.nodePhase }
    if move.restoresVolumes {
      try await restoreDrillVolumes(
        from: move.selectBackup(at: name, recorded: move.choices.backup), in: move)
    }
    try await move.resumeWorkloads(.drill, at: name)
    try await repeatIsolation(in: move)
  }

  /// Stops the workloads that an unidentified controller has started again.
  private func repeatIsolation(in move: FailoverSites) async throws {
    let isolation = DrillIsolation(objects: try await objects(), target: move.target.target)
    guard let repetition = isolation.repetition else { return }
    move.ui.report([repetition.warning])
    try await move.runner.apply(repetition.phase, at: hosts())
  }

  /// Refuses a failover onto the machines of a drill that the cluster record no longer lists.
  ///
  /// Removing their firewall instead would connect the running copy to production.
  func refuseDrillMachines() async throws {
    let machines = try await hosts().drillMachines().map(\.rawValue)
    guard !machines.isEmpty else { return }
    let commands = try target.deleteInstancesCommand
    throw Failure(
      .refused,
      Diagnostic(
        "target \(name) still has the instances of a drill: \(shortList(machines))",
        reason: "their firewall isolates the pods",
        remedy: "delete them with the drill's copy of the data, then fail over again:"
          + " \(.shell(commands))"))
  }

  private func restoreDrillVolumes(from backup: String, in move: FailoverSites) async throws {
    guard move.target.target.restore?.veleroSchedule == nil else {
      return try await restoreVolumes(from: backup, in: move)
    }
    let site = try hosts()
    let exemption = RestoreJobExemption(api: try await site.objects().api)
    try await move.runner.apply(exemption.grantPhase, at: site)
    try await restoreVolumes(from: backup, in: move)
    let workloads = try await site.objects().pausableObjects
    try await move.runner.apply(
      exemption.revocationPhase(stoppingOperatorsAmong: workloads), at: site)
  }

  /// Pauses the workloads of the drill cluster.
  ///
  /// Throws if the Velero version is so old that it would modify the production backups.
  private func pauseDrill(in move: FailoverSites) async throws {
    if let schedule = move.target.target.restore?.veleroSchedule,
      let problem = try await hosts().objects().veleroProblem(
        in: schedule.namespace, for: .drill)
    {
      throw problem
    }
    try await move.pauseWorkloads(at: name)
  }
}
