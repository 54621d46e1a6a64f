import FoundationEssentials
import HelixAWS
package import HelixApp
package import HelixClusterRecord
import HelixModel
import HelixPlan
import HelixVolumes

/// Runs failovers, failbacks and drills between the primary site and failover targets.
package struct Failover: TargetFailover {
  let home: Site
  let target: FailoverTarget
  let snapshots: SiteSnapshots
  let file: ClusterRecordFile
  let choices: FailoverChoices
  let ui: any FailoverInterface

  var name: SiteName { target.name }
  var cluster: String { file.cluster }
  private var settings: RunSettings { home.settings }

  /// Returns the failover implementation for the named target's platform.
  package static func of(
    _ name: SiteName, _ choices: FailoverChoices, _ settings: RunSettings,
    _ ui: any FailoverInterface
  ) throws -> any TargetFailover {
    let home = try Site(settings.request.inventory, settings)
    if let site = home.inventory.target {
      throw Diagnostics(Self.primaryInventoryRequiredError(site, home.path))
    }
    var target = try FailoverTarget(name, in: home.inventory)
    if choices.skipsChecks {
      target.removeChecks()
      ui.report([
        Diagnostic(
          "traffic is switched even if the destination cannot serve it",
          reason: "--skip-checks is set", severity: .warning)
      ])
    }
    if target.target.platform == .ecs { return try ServiceFailover(home, target, choices, ui) }
    guard target.target.isSite else { throw Diagnostics(target.restoreNotConfiguredError) }
    return try Failover(home, target, choices, ui)
  }

  private init(
    _ home: Site, _ target: FailoverTarget, _ choices: FailoverChoices, _ ui: any FailoverInterface
  ) throws {
    self.home = home
    self.target = target
    snapshots = try SiteSnapshots(home)
    file = ClusterRecordFile(
      bucket: snapshots.bucket, secrets: home.secrets, cluster: snapshots.cluster.name.value,
      targets: home.inventory.siteTargets.map(\.site))
    self.choices = choices
    self.ui = ui
    try file.requireSupportedCLI()
  }

  static func primaryInventoryRequiredError(_ site: String, _ path: String) -> Diagnostic {
    Diagnostic(
      "\(path) is the inventory of failover target \(site)",
      reason: "failover commands need the inventory of the primary site",
      remedy: "set --inventory to the directory that contains hosts.yaml")
  }

  // MARK: - Commands

  /// Shows what a failover or failback would do.
  package func plan(isPlanned: Bool) async throws {
    let survey = try await SiteSurvey(home, file)
    try await home.refuseOtherCluster(survey)
    let repair = try repair(survey)
    if let repair {
      ui.show(.repairOutline(repair))
      ui.report([repair.confirmationReason].compactMap(\.self))
    }
    let situation = try situation(survey, repair?.replacement)
    let outline = try await outline(to: name, situation, isPlanned: isPlanned)
    let plan = try await home.machinesPlan(of: target, ui)
    ui.show(.machinesPlan(plan))
    ui.show(.moveOutline(outline))
    ui.report(outline.warnings)
    guard plan.refusals.isEmpty else { throw Failure(.refused) }
  }

  /// Moves the cluster, or resumes an interrupted failover or failback.
  ///
  /// Failing over from a healthy primary site requires `isPlanned`.
  package func move(to destination: SiteName, isPlanned: Bool) async throws {
    try await CommandRecorder().run(settings) {
      try await move(to: destination, isPlanned: isPlanned, $0)
    }
  }

  private func move(to destination: SiteName, isPlanned: Bool, _ recorder: CommandRecorder)
    async throws
  {
    let (situation, isRepaired) = try await repairAndReadSituation(recorder)
    try await home.refuseOtherCluster(situation.survey)
    let isSettled = situation.record.place == destination && situation.record.destination == nil
    // After a repair, return early only if the destination is the primary site. A failover target still needs its hosts
    // file and kubeconfig to be written.
    if isRepaired, isSettled, destination == .home { return }
    let outline = try await outline(to: destination, situation, isPlanned: isPlanned)
    ui.show(.moveOutline(outline))
    ui.report(outline.warnings)
    let (name, snapshot, backup) = (self.name, choices.snapshot, choices.backup)
    let caHashes = situation.survey.primaryCAHashes
    let direction =
      destination == .home ? "from \(name) back to the primary site" : "to \(name)"
    let loss =
      outline.origin == .beforeFailover ? ", and discard all changes since the failover" : ""
    let phases = try await withHeldRecord(
      situation.stored, recorder, "Move cluster \(cluster) \(direction)\(loss)?"
    ) {
      $0.updateCAHash(reported: caHashes)
      $0.destination = destination
      $0.target = name
      $0.isPlanned = isPlanned ? true : nil
      $0.requestedSnapshot = snapshot
      $0.requestedBackup = $0.restore == nil ? backup : nil
    } _: { move, sites in
      sites.outline = outline
      if destination != .home {
        try await home.drillDeadline(of: target).revoke(with: sites.runner)
      }
      try await move.fence(situation.unexpectedlyRunningSites(except: destination))
      try await move.run(to: destination, from: outline.origin, backup: outline.backup)
      if outline.takesFirstBackup {
        try await sites.backUpAfterMove(at: destination)
      }
    }
    ui.show(
      destination == .home
        ? .failedBack(cluster: cluster, phases)
        : .moved(cluster: cluster, to: name, through: home.platform(of: name).access, phases))
  }

  /// Starts a temporary copy of the cluster at the target, and deletes the copy afterwards.
  package func drill() async throws {
    try target.requireDrillIsolation()
    try await CommandRecorder().run(settings) { try await drill($0) }
  }

  private func drill(_ recorder: CommandRecorder) async throws {
    let situation = try await repairAndReadSituation(recorder).situation
    guard situation.record.allowsDrill else {
      throw Failure(.refused, drillNotAllowedError(situation.record))
    }
    if situation.record.targetsWithKeptMachines.contains(target.name) {
      let elastic = try await K3sSite(name: target.name, home: home).elasticInstances()?.count ?? 0
      guard elastic == 0, try !situation.survey.machines(of: target.name).hasMachines else {
        throw Failure(.refused, keptInstancesError)
      }
    }
    let named = try choices.snapshot.map { try snapshots.findSnapshot($0, of: [.home]) }
    guard let snapshot = named ?? situation.newest else {
      throw noSnapshotError(situation.record.place)
    }
    try snapshots.requireUsable(snapshot)
    try requireManifests()
    try await requireValidConfiguration()
    // Fail if any target's machines could not be listed, because a drill deletes the machines of every target.
    if let unlisted = situation.survey.machineListingFailures.first { throw unlisted.reason }
    // A drill also reports the problems that would only appear at the end of a failover.
    let status = try await TargetStatus.read(
      target, at: home, situation.record, now: Int(Date().timeIntervalSince1970))
    ui.report(status.problems)
    guard target.target.restore != nil || choices.backup == nil else {
      throw Failure(.refused, unusedBackupOptionError)
    }
    let (coverage, clusterWarnings) = try await checkActiveSite(
      target.target.restore == nil ? .leftBehind : .backup(choices.backup), situation,
      destination: target.name)
    let objects = target.target.platform == .ec2 ? try? await home.objects() : nil
    let open = objects.map { DrillIsolation(objects: $0, target: target.target).openWorkloads }
    ui.show(.drillIsolation(target.drillIsolationSummary(open: open?.map { "\($0.name)" })))
    ui.show(.drillSnapshot(snapshot))
    ui.show(.volumes(coverage))
    ui.report((coverage?.warnings ?? []) + clusterWarnings)
    let name = self.name
    let caHashes = situation.survey.primaryCAHashes
    var restored: VolumeCoverage?
    let phases = try await withHeldRecord(
      situation.stored, recorder,
      "Start a temporary copy of cluster \(cluster) at \(name), and delete it after the drill?"
    ) {
      $0.updateCAHash(reported: caHashes)
      $0.beginDrill(at: name)
    } _: { move, sites in
      try await home.postponeDeadlines(of: sites.siteTargets.map(sites.failoverTarget)) {
        try await move.drill(snapshot, at: name)
      }
      restored = sites.selectedCoverage
    }
    ui.show(.drilled(target: name, RecoveryPoint(snapshot, restored, target.target), phases))
  }

  /// Repairs the cluster record if `--place` requires it, and then reads the state of all sites.
  private func repairAndReadSituation(_ recorder: CommandRecorder) async throws -> (
    situation: FailoverSituation, isRepaired: Bool
  ) {
    let survey = try await SiteSurvey(home, file)
    guard let repair = try repair(survey) else { return (try situation(survey), false) }
    try await home.refuseOtherCluster(survey)
    let site = repair.replacement.record.place
    ui.show(.repairOutline(repair))
    for target in repair.sitesToStop where target != .home {
      try survey.writeHostsFile(of: target, home)
    }
    let caHashes = survey.primaryCAHashes
    _ = try await withHeldRecord(
      repair.replacement, recorder, "Make \(site) the active site of cluster \(cluster)?",
      repairing: repair
    ) {
      $0.updateCAHash(reported: caHashes)
    } _: { move, _ in
      try await move.completeRepair(stopping: repair.sitesToStop, target: name)
    }
    ui.show(.repaired(cluster: cluster, site: site))
    return (try situation(try await SiteSurvey(home, file)), true)
  }

  /// Asks for approval, and returns the store to write the cluster record to.
  ///
  /// `--auto-approve` is ignored if the repair needs confirmation, or if the store does not enforce conditional writes.
  private func approve(
    _ question: String, _ repair: RecordRepair?
  ) async throws -> ClusterRecordFile {
    let conditions = try await file.probeConditionalWrites()
    var reasons = [
      repair?.confirmationReason, conditions == .enforced ? nil : file.unenforcedConditionsWarning,
    ]
    .compactMap(\.self)
    guard reasons.isEmpty || ui.canAsk else {
      for index in reasons.indices { reasons[index].severity = .error }
      throw Failure(.refused, reasons)
    }
    ui.report(reasons)
    if !settings.autoApprove || !reasons.isEmpty {
      try await ui.awaitApproval(of: question, typing: name.rawValue)
      // Validate the cluster record again. During the prompt, a newer record may have been written and then deleted or
      // rolled back, which a conditional write cannot detect.
      if repair == nil, case .failure(let problem) = try await SiteSurvey(home, file).record {
        throw Failure(.refused, problem)
      }
    }
    var store = file
    store.usesConditionalWrites = conditions != .rejected
    return store
  }

  /// Asks for approval, locks the cluster record and runs `work`.
  ///
  /// Locking fails if the cluster record has changed since the operator reviewed it.
  private func withHeldRecord(
    _ stored: StoredRecord, _ recorder: CommandRecorder, _ question: String,
    repairing repair: RecordRepair? = nil,
    _ edit: @Sendable (inout ClusterRecord) -> Void,
    _ work: (ClusterMove<FailoverSites>, FailoverSites) async throws -> Void
  ) async throws -> FailoverNotice.Phases {
    if let run = stored.record.run, !run.hasExited {
      ui.show(.recordHeld(by: run))
      if settings.autoApprove, !choices.takeOver { throw Failure(.locked, lockHeldError(by: run)) }
    }
    let store = try await approve(question, repair)
    let started = ContinuousClock.now
    let held = try await HeldRecord(taking: stored, for: .current("failover"), store, edit)
    let isDrill = await held.record.drill == name
    do {
      let sites = try FailoverSites(self, held, recorder, started: started)
      try await work(ClusterMove(sites, held), sites)
      return sites.runner.phases
    } catch {
      await held.release()
      guard let failure = Failure(classifying: error) else { throw error }
      // Report the phase's errors now, so that the last line of output summarizes the whole command.
      ui.report(failure.diagnostics)
      var record = await held.record
      // The record stores this choice only once the target is being stopped.
      if choices.discardsTarget, record.place != .home { record.primaryData = .selected }
      if let command = record.resumeCommand(skipsChecks: choices.skipsChecks) {
        ui.show(.moveStopped(resume: command))
      } else if isDrill {
        ui.show(
          .drillStopped(target: name, failure.status, isCleanedUp: await held.record.drill == nil))
      }
      throw Failure(failure.status)
    }
  }
}

/// The failover, failback and drill commands for one target.
package protocol TargetFailover {
  /// Shows what a failover would do.
  func plan(isPlanned: Bool) async throws
  /// Moves to the target or to the primary site, or resumes an interrupted failover or failback.
  func move(to destination: SiteName, isPlanned: Bool) async throws
  func drill() async throws
}

extension Site {
  /// Returns the plan that updates a target's stack.
  ///
  /// For an EC2 target, the plan also starts the machines.
  func machinesPlan(of target: FailoverTarget, _ ui: any FailoverInterface) async throws -> Plan {
    let project = try Project.load(
      settings.request, operation: StartMachines(target: target), catalogue: settings.catalogue,
      vault: settings.vault)
    let context = try await CommandContext(
      project, settings.connection, secretsDirectory: settings.secretsDirectory,
      events: ui.makeProgress())
    let plan = try await context.plan(checksIdentity: false).plan
    await context.close()
    return plan
  }
}
