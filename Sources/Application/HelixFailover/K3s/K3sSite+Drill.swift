import HelixModel
import HelixSpec

/// The phases of a drill at an EC2 target.
extension K3sSite {
  func startDrill(_ snapshot: ClusterRecord.Snapshot, in move: FailoverSites) async throws {
    try await startMachines(for: .drill, in: move)
    try await move.verify(snapshot, at: name)
    try await move.restore(snapshot, at: name, disablesScheduler: true)
    try await move.runner.apply("start k3s", StartRestoredServer(), at: hosts())
    try await move.runner.apply(
      "stop workloads that could affect production",
      IsolateDrillCluster(
        additionalWorkloads: move.target.target.deploymentsStoppedInDrills.map(\.value),
        keepsVelero: move.target.target.restore?.veleroSchedule != nil),
      at: hosts())
    if move.restoresVolumes { try await pauseDrill(in: move) }
    try await move.join(name)
    if move.restoresVolumes {
      try await restoreVolumes(
        from: move.selectBackup(at: name, recorded: move.choices.backup), in: move)
      try await move.resumeWorkloads(.drill, at: name)
    }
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
