package import HelixCluster
import HelixModel
package import HelixPlan
package import HelixRun
import HelixSSH
import HelixSpec

/// A run that acquires the lock, creates a plan, asks for approval and applies the plan.
package struct ApplyRun: Sendable {
  /// The name of the command, for the lock and the run record.
  private let command: String
  /// The operation to apply; nil applies the playbooks of the request.
  package var operation: (any ClusterOperation)?
  package var settings: RunSettings
  private let ui: any ApplyInterface
  /// The saved plan to apply, if any.
  ///
  /// The saved plan's request overrides `settings.request`.
  package var saved: SavedPlan?
  /// Whether the user must type the cluster name to approve the plan.
  package var asksForClusterName = false
  /// The enclosing multi-phase operation, or nil for a standalone run.
  package var parent: Parent?
  /// The digest of the source files at the time an earlier round was approved.
  var approvedDigest: String?

  /// The state shared by the runs of a longer operation, such as a failover.
  package struct Parent: Sendable {
    package var record: RunRecord
    /// A check that runs before each step and throws to stop the run.
    package var permit: @Sendable () async throws -> Void
    /// Whether the run skips unreachable hosts.
    ///
    /// If unreachable hosts prevent locking the cluster, the run also continues without the lock.
    package var skipsUnreachableHosts = false

    package init(record: RunRecord, permit: @escaping @Sendable () async throws -> Void) {
      self.record = record
      self.permit = permit
    }
  }

  private struct ApprovedPlan: Sendable {
    let plan: Plan
    let observation: Observation
    let overview: RunOverview?
    let identity: IdentityVerdict
    /// The state on the hosts; nil if the cluster lock could not be acquired.
    let applied: AppliedState?
    /// The command's plans, including the successors of this one.
    let sequence: PlanSequence
  }

  /// The state of a run that has tried to acquire the cluster lock.
  private struct LockedRun {
    let identity: RunIdentity
    let held: HeldLock?
    /// The reasons why a run that needs no root access has no lock.
    let lockErrors: [Diagnostic]
    let signals: StopSignals
  }

  package init(
    _ command: String, _ operation: (any ClusterOperation)? = nil, settings: RunSettings,
    ui: any ApplyInterface
  ) {
    self.command = command
    self.operation = operation
    self.settings = settings
    self.ui = ui
  }

  /// - Returns: The applied plan and a digest of its source files.
  @discardableResult
  package func run() async throws -> (plan: Plan, digest: String) {
    let project = try Project.load(
      saved?.request(adding: settings.request) ?? settings.request, operation: operation,
      catalogue: settings.catalogue,
      vault: settings.vault)
    if let approvedDigest, approvedDigest != project.digest {
      throw Failure(.refused, inventoryChangedError)
    }
    do {
      return try await RunLock.withLock(for: project.inventory.cluster?.name.value) {
        try await withTaskExecutorPreference(WorkThreads.shared) { try await apply(project) }
      }
    } catch let taken as RunLock.HeldError {
      throw Failure(.locked, taken.diagnostic)
    }
  }

  private func apply(
    _ project: Project
  ) async throws -> (plan: Plan, digest: String) {
    let progress = ui.makeProgress()
    let session = try await CommandContext(
      project, settings.connection, secretsDirectory: settings.secretsDirectory, events: progress)
    try saved?.refuseChangedSources(now: project.sources)
    try saved?.refuseChangedCredentials(of: project, key: session.fingerprints)
    let cancellation = StopRequest()
    let signals = StopSignals(cancellation)
    defer { signals.end() }
    let run = RunIdentity.current(command)
    let lock = session.clusterLock(for: run)
    let (held, lockErrors) = try await runUnlessStopped(cancellation) {
      try await acquire(lock, for: project)
    }
    let locked = LockedRun(identity: run, held: held, lockErrors: lockErrors, signals: signals)
    var sequence = PlanSequence()
    let last: (approved: ApprovedPlan, outcome: RunOutcome)
    do {
      last = try await applyPlans(session, progress, locked, after: cancellation, &sequence)
    } catch {
      let isInterrupted: Bool = Failure(classifying: error)?.status == .interrupted
      await finish(sequence, isInterrupted ? .interrupted : .failed, session, held)
      throw sequence.incompleteError(of: command, because: error)
    }
    let verdict: RunSummary.Verdict = last.outcome.summary?.verdict ?? .done
    await finish(sequence, verdict, session, held)
    if verdict == .done {
      if parent == nil { await checkEndpoint(after: last.approved, session, signals) }
      await session.close()
    }
    try reportOutcome(last.outcome, lost: await held?.lossReason)
    return (last.outcome.plan, project.digest)
  }

  /// Applies the plan of the session, and then those of its operation's successors; returns the last one.
  private func applyPlans(
    _ session: CommandContext, _ progress: any RunProgress, _ locked: LockedRun,
    after earlierStop: StopRequest, _ sequence: inout PlanSequence
  ) async throws -> (approved: ApprovedPlan, outcome: RunOutcome) {
    let approvalStop = StopRequest()
    locked.signals.forward(to: approvalStop)
    if sequence.isApproved, let loss = await locked.held?.lossReason {
      throw Failure(.locked, loss)
    }
    // A signal may have arrived before the handler was swapped.
    if earlierStop.isRequested { throw Failure(.interrupted) }
    let approved = try await runUnlessStopped(approvalStop) {
      [sequence, lockErrors = locked.lockErrors] in
      try await planAndApprove(session, in: sequence, lockErrors: lockErrors)
    }
    let (plan, applied, fence) = (approved.plan, approved.applied, locked.held?.fence)
    let stop = StopRequest()
    locked.signals.forward(to: stop)
    if approvalStop.isRequested { throw Failure(.interrupted) }
    sequence = approved.sequence
    await applied?.writeMissingRecords(session.connections.shells, fence: fence)
    var summary: RunSummary?
    if !plan.pendingChanges.isEmpty {
      summary = try await execute(approved, session, locked, progress, stop, &sequence)
    } else {
      if let applied { await session.storeAppliedState(plan, applied, nil, fence: fence) }
      if sequence.isSinglePlan {
        try await recordDeferredRun(plan, approved.overview, session, locked.identity)
      }
    }
    let outcome = RunOutcome(plan: plan, summary: summary)
    guard let next = sequence.next(after: outcome, approved.identity) else {
      return (approved, outcome)
    }
    if plan.notes.goals.contains(where: { $0.successMessage != nil || $0.nextAction != nil }) {
      ui.show(outcome)
    }
    let nextProgress = ui.makeProgress()
    return try await applyPlans(
      session.continuing(with: next, events: nextProgress), nextProgress, locked, after: stop,
      &sequence)
  }

  /// Completes the record of a command with several plans, and releases the lock.
  private func finish(
    _ sequence: PlanSequence, _ verdict: RunSummary.Verdict, _ session: CommandContext,
    _ held: HeldLock?
  ) async {
    if let record = sequence.sharedRecord {
      await record.endPhases(verdict)
      await session.storeSummary(of: record, sequence.identity ?? IdentityVerdict())
    }
    await held?.release()
  }

  /// Warns if the cluster's endpoint does not respond.
  ///
  /// A failed or interrupted check does not change the exit code.
  private func checkEndpoint(
    after approved: ApprovedPlan, _ session: CommandContext, _ signals: StopSignals
  ) async {
    let stop = StopRequest()
    signals.forward(to: stop)
    let warning = try? await runUnlessStopped(stop) {
      try await session.endpointWarning(after: approved.plan, from: approved.observation)
    }
    if let warning { ui.report([warning]) }
  }

  /// Acquires the cluster lock, if the project involves a cluster.
  ///
  /// Locking requires root access on the servers. If no operation or task needs root, a failure to access the servers
  /// is returned in `errors` instead of being thrown.
  private func acquire(
    _ lock: ClusterLock?, for project: Project
  ) async throws -> (held: HeldLock?, errors: [Diagnostic]) {
    do {
      let held = try await lock?.acquire()
      for holder in held?.staleHolders ?? [] {
        ui.note("replaced the stale lock of \(holder.description), whose process has exited\n")
      }
      return (held, [])
    } catch let refusal as ClusterLock.AcquireError {
      switch refusal {
      case .taken(let diagnostic): throw Failure(.locked, diagnostic)
      case .unreachable(let diagnostics):
        if parent?.skipsUnreachableHosts == true { return (nil, []) }
        guard project.operation != nil || project.desired.requiresRoot else {
          return (nil, diagnostics)
        }
        throw Failure(.refused, diagnostics)
      }
    }
  }

  private var approval: Approval {
    guard settings.autoApprove, saved == nil else { return .reviewed }
    // The approval of a longer operation covers all its phases.
    return parent != nil || settings.overrides.contains(.dataLoss)
      ? .unattendedWithDataLoss : .unattended
  }

  /// Computes the plan, shows it and waits for approval.
  private func planAndApprove(
    _ session: CommandContext, in sequence: PlanSequence, lockErrors: [Diagnostic]
  ) async throws -> ApprovedPlan {
    let (currentPlan, applied, observation, identity) = try await session.plan(
      approval: sequence.isApproved ? .unattended : approval, overrides: settings.overrides,
      checksIdentity: parent == nil && !sequence.isApproved)
    let saved: SavedPlan? = try self.saved?.restoringPasswords(from: currentPlan)
      .resolvingAddresses(as: currentPlan).withAdvice(of: currentPlan)
    if let saved {
      try saved.refuseIfAlreadyApplied(now: currentPlan, pools: settings.catalogue.pools)
      try saved.refuseChangedFacts(now: currentPlan, key: session.fingerprints)
    }
    var sequence: PlanSequence = sequence
    if currentPlan.refusals.isEmpty { try sequence.addSuccessors(of: session, observation) }
    var plan = saved?.plan ?? currentPlan
    plan.notes = currentPlan.notes
    // The outline describes the whole command.
    for index in plan.notes.goals.indices where sequence.isApproved {
      plan.notes.goals[index].outline = []
    }
    if !lockErrors.isEmpty, plan.requiresLock { throw Failure(.refused, lockErrors) }
    // The checkout may have become outdated since the plan was saved.
    ui.report(([identity.checkoutWarning].compactMap(\.self) + plan.warnings).uniqued())
    // Do not show an empty plan that is one of several. "No changes" would contradict the others.
    if approvedDigest == nil && sequence.isSinglePlan
      || plan.changes.contains(where: \.isDifference)
    {
      ui.show(plan, hostCount: session.project.hosts.count)
    }
    if sequence.isApproved, !plan.refusals.isEmpty { throw Failure(.refused, plan.refusals) }
    try throwIfChangesRefused(plan, isSaved: saved != nil)
    if let saved {
      try throwIfChangesRefused(currentPlan, isSaved: true)
      try saved.refuseDifferingChanges(now: currentPlan, key: session.fingerprints)
    }
    if let question = plan.graph.steps.lazy.compactMap(\.question).first, !TerminalPrompter().canAsk
    {
      throw Failure(
        .refused,
        Diagnostic(
          "cannot prompt for \"\(question)\" without a terminal",
          reason: "a pause task without a duration waits for input",
          remedy: "run \(.apply) in a terminal, or set seconds on the pause task"))
    }
    // Read the Git revision before the prompt, because the user may check out another commit while approval is pending.
    let overview = await session.overview(of: plan)
    let lost = (session.project.request.lost ?? []).joined(separator: ",")
    let needsName: Bool =
      asksForClusterName || session.project.operation?.requiresClusterName == true
    let name = needsName ? session.project.inventory.cluster?.name.value : nil
    if !plan.pendingChanges.isEmpty, !settings.autoApprove, !sequence.isApproved {
      let sentences: [String] =
        ["Apply this plan?"] + (plan.losses.isEmpty ? [] : ["It \(plan.losses.summary)."])
        + (lost.isEmpty ? [] : ["\(lost) must never be started again."])
      try await ui.awaitApproval(
        of: sentences.joined(separator: " "),
        typing: name ?? (lost.isEmpty ? "yes" : lost))
      // Repeat the preflight checks, because a failover may have started while approval was pending.
      try await session.runPreflights()
    }
    return ApprovedPlan(
      plan: plan, observation: observation, overview: overview,
      identity: sequence.identity ?? identity, applied: lockErrors.isEmpty ? applied : nil,
      sequence: sequence)
  }

  private func throwIfChangesRefused(
    _ plan: Plan, isSaved: Bool
  ) throws {
    guard !plan.refusals.isEmpty else { return }
    // Suggest `--limit` only for `apply`. Other commands operate on the whole cluster, and a saved plan does not accept
    // the option.
    let canLimit = command == "apply" && !isSaved
    let limit = canLimit ? plan.limitWithoutRefusals(settings.request.limit) : nil
    let advice = limit.map { " To apply the changes on the other hosts, add: --limit '\($0)'" }
    ui.note("Nothing was applied.\(advice ?? "")\n\n")
    // Omit connection errors, which were already printed during fact gathering.
    throw Failure(
      .refused, plan.refusals.filter { !plan.notes.unreachableHosts.values.contains($0) })
  }

  private var inventoryChangedError: Diagnostic {
    Diagnostic(
      "the inventory files have changed since \(command) started",
      reason: "the new changes have not been approved",
      remedy: "to resume, run \(.resume)")
  }

  private func execute(
    _ approved: ApprovedPlan, _ session: CommandContext, _ locked: LockedRun,
    _ progress: any RunProgress, _ stop: StopRequest, _ sequence: inout PlanSequence
  ) async throws -> RunSummary {
    let (run, held) = (locked.identity, locked.held)
    let (plan, overview, applied) = (approved.plan, approved.overview, approved.applied)
    // Another run may have taken the lock while the approval was pending.
    if let loss = await held?.lossReason {
      throw Failure(.locked, RunOutcome(plan: plan, summary: nil).advising(loss))
    }
    let record = try parent?.record ?? sequence.openRecord()
    var sinks: [any EventSink] = [record]
    sinks.append(ui.eventStream ?? progress)
    await progress.expect(plan, parallelism: settings.parallelism)
    await held?.onLoss { stop.request() }
    // During a failover, apply would address the primary site.
    let commands: any CommandRenderer =
      parent == nil ? ui.commands : CommandSubstitution(.apply, by: .resume, then: ui.commands)
    let summary = await session.apply(
      plan, overview, as: run, fence: held?.fence, parallelism: settings.parallelism, stop: stop,
      events: MultiplexEventSink(sinks), permit: parent?.permit, commands: commands,
      ask: progress.ask)
    await progress.finish()
    if let applied { await session.storeAppliedState(plan, applied, summary, fence: held?.fence) }
    // Store the summary on the servers only if the run holds the lock. A run without the lock has no root access to the
    // servers, or does not connect to them.
    if let held {
      let hasChanged: Bool = summary.stepResults.contains { $0.outcome == .done }
      let checkout: CheckoutComparison? = hasChanged ? approved.identity.checkout : nil
      sequence.changes += plan.pendingChanges
      await session.storeSources(
        checkout, of: plan, sequence.changes, record, by: run, fence: held.fence)
      await session.storeSummary(of: record, approved.identity)
    }
    await held?.recheck(after: summary.failures.map(\.diagnostic))
    // Release the lock before the summary is printed.
    if sequence.isSinglePlan { await held?.release() }
    if let failure = await record.failure { ui.report([failure]) }
    ui.show(summary, recordPath: record.path)
    // Print the failures near the end of the output, where users look first.
    if !summary.failures.isEmpty { ui.note("\n") }
    ui.report(summary.failures.map(\.diagnostic))
    return summary
  }

  /// Records a run in which every change was deferred.
  private func recordDeferredRun(
    _ plan: Plan, _ overview: RunOverview?, _ session: CommandContext, _ run: RunIdentity
  ) async throws {
    guard parent == nil, !plan.deferredScopes.isEmpty else { return }
    var sinks: [any EventSink] = [try RunRecord()]
    if let stream = ui.eventStream { sinks.append(stream) }
    _ = await session.apply(
      plan, overview, as: run, fence: nil, parallelism: settings.parallelism, stop: StopRequest(),
      events: MultiplexEventSink(sinks), permit: nil, commands: ui.commands, ask: { _ in nil })
  }

  /// Prints the outcome of the run, and throws a `Failure` if the run did not fully succeed.
  private func reportOutcome(_ outcome: RunOutcome, lost: Diagnostic?) throws {
    let isLockLost = lost != nil && (outcome.summary?.verdict ?? .done) != .done
    if let lost, isLockLost { ui.report([outcome.advising(lost)]) }
    if parent == nil || outcome.summary != nil { ui.show(outcome) }
    let status =
      isLockLost
      ? .locked : outcome.status(skipsUnreachableHosts: parent?.skipsUnreachableHosts == true)
    guard status == .success else { throw Failure(status) }
  }
}

extension Plan {
  /// Whether any step runs as root, or on a host where the login user could become root.
  var requiresLock: Bool {
    graph.steps.contains { !$0.instructions.isEmpty && $0.user?.isFenced != false }
  }

  /// Returns a `--limit` pattern that excludes the hosts with refused changes, or nil if no such pattern is useful.
  func limitWithoutRefusals(_ limit: String?) -> String? {
    var refused: Set<HostName> = []
    for change in changes {
      guard case .refused = change.status else { continue }
      guard let host = change.address.host else { return nil }
      refused.insert(host)
    }
    let others = pendingChanges.contains { $0.address.host.map { !refused.contains($0) } ?? false }
    guard others, refused.count <= 5 else { return nil }
    return ([limit ?? "all"] + refused.sorted().map { "!\($0)" }).joined(separator: ",")
  }
}
