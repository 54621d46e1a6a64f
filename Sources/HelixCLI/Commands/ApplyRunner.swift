import ArgumentParser
import Foundation
import HelixModel
import HelixPlan
import HelixRun
import HelixSecrets
import HelixSSH

/// Options of every command that applies a plan.
struct ApplyOptions: ParsableArguments {
  @OptionGroup(title: "What") var project: ProjectOptions
  @OptionGroup(title: "Hosts") var connection: ConnectionOptions
  @OptionGroup var parallelism: ParallelismOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  @Flag(help: "Do not ask before applying.")
  var autoApprove = false

  @OptionGroup var detail: PlanDetailOptions

  @Flag(help: "Print every event as a line of JSON; `helix-infra schema events` describes them.")
  var json = false
}

extension ApplyOptions {
  /// Refuses options that would leave out a part of what a command does as a whole.
  func validateWhole(_ command: String) throws {
    guard project.limit == nil, project.target.isEmpty, project.tags.isEmpty,
      project.skipTags.isEmpty
    else {
      throw ValidationError(
        "\(command) is done as a whole: it takes no \(project.limit == nil ? "" : "--limit, ")--target or tags"
      )
    }
  }
}

/// One run that plans, asks for approval and applies.
struct ApplyRunner {
  /// A saved plan, playbooks, or a native role by its name.
  var plans: [String]
  var options: ApplyOptions
  /// What the operator gave.
  var command = "apply"
  /// What it asks of its role.
  var asks: RoleRequest?
  /// Whether the cluster's name has to be typed to approve.
  var asksForClusterName = false
  /// What is to be done next where all went well; nil for nothing.
  var next: (@Sendable (Inventory) -> String?)?
  /// The failover that the plan is a part of; nil where it is all.
  var failover: FailoverRun?
  /// Of the files with which an earlier part of it was approved; nil for none.
  var digest: String?

  /// What the plans of one failover have in common.
  struct FailoverRun {
    /// Their record.
    var record: RunRecord
    /// Lets a step begin.
    var permit: @Sendable () async throws -> Void
    /// Whether no host may be left out, nor the lock of a cluster without a majority of its servers.
    var isWhole = true
  }

  /// - Returns: What it has applied, and a digest of the files it is from.
  @discardableResult
  func run() async throws -> (plan: Plan, digest: String) {
    try await Console(options.common).reportingErrors { console in
      let saved = try savedPlan()
      if saved != nil { try refuseIdleOptions() }
      var request = saved?.request ?? options.project.request(playbooks: plans)
      request.command = request.command ?? asks
      let project = try Project.load(request, vault: options.project.vault.vault())
      if let digest, digest != project.digest { throw Failure(.refused, filesHaveChanged) }
      do {
        return try await RunLock.held(for: project.inventory.cluster?.name.value) {
          try await apply(project, saved, console)
        }
      } catch let taken as RunLock.Taken {
        throw Failure(.locked, taken.diagnostic)
      }
    }
  }

  private func apply(
    _ project: Project, _ saved: SavedPlan?, _ console: Console
  ) async throws -> (plan: Plan, digest: String) {
    let progress = Progress(console)
    let session = try await CommandContext(
      project, options.connection, options.secrets, events: progress, movesCluster: failover != nil)
    if let saved { try refuseChangedSources(of: saved, now: project.sources) }
    let giveUp = StopRequest()
    let signals = StopSignals(giveUp)
    defer { signals.end() }
    let run = RunIdentity.here(command)
    let lock = session.clusterLock(for: run)
    let held = try await unlessStopped(giveUp) { try await taking(lock, console) }
    let deciding = StopRequest()
    signals.turn(to: deciding)
    do {
      // Between two who are told, nobody was.
      if giveUp.isRequested { throw ExitStatus.interrupted.exit }
      let (plan, applied) = try await unlessStopped(deciding) {
        try await approved(session, saved, console)
      }
      if deciding.isRequested { throw ExitStatus.interrupted.exit }
      if !plan.pending.isEmpty {
        try await carryOut(plan, applied, session, run, held, progress, signals, console)
      } else {
        await session.remember(plan, applied, nil, fence: held?.fence)
        try await tellLeftOut(plan, session, run, console)
      }
      await held?.release()
      await session.close()
      guard plan.deferred.isEmpty || failover?.isWhole == false else {
        throw ExitStatus.partlyApplied.exit
      }
      return (plan, project.digest)
    } catch {
      await held?.release()
      throw error
    }
  }

  /// Takes the lock of the cluster, if the project is about one.
  private func taking(_ lock: ClusterLock?, _ console: Console) async throws -> HeldLock? {
    do {
      let held = try await lock?.acquire()
      for holder in held?.staleHolders ?? [] {
        console.note("took over the lock of \(holder.description), whose process is gone\n")
      }
      return held
    } catch let refusal as ClusterLock.AcquireError {
      switch refusal {
      case .taken(let diagnostic): throw Failure(.locked, diagnostic)
      case .unreachable(let diagnostics):
        if let failover, !failover.isWhole { return nil }
        throw Failure(.refused, diagnostics)
      }
    }
  }

  /// The plan that is to be carried out, shown and approved.
  private func approved(
    _ session: CommandContext, _ saved: SavedPlan?, _ console: Console
  ) async throws -> (Plan, AppliedState) {
    let (present, applied) = try await session.plan(
      isUnattended: options.autoApprove && saved == nil)
    if let saved {
      try refuseApplied(saved, now: present)
      try refuseChangedFacts(of: saved, now: present, key: session.fingerprints)
    }
    let plan = saved?.plan ?? present
    console.report(plan.warnings)
    show(plan, of: session.project, on: console)
    try refuseUnsafe(plan, isSaved: saved != nil, console)
    if let saved {
      try refuseUnsafe(present, isSaved: true, console)
      try refuseDifferingChanges(of: saved, now: present, key: session.fingerprints)
    }
    if let question = plan.graph.steps.lazy.compactMap(\.question).first, !TerminalPrompter().canAsk
    {
      throw Failure(
        .refused,
        Diagnostic(
          "this run asks \"\(question)\", and there is no terminal",
          reason: "a pause without a duration waits for an answer",
          remedy: "apply it in a terminal, or give the pause its seconds"))
    }
    let lost = (session.project.request.lost ?? []).joined(separator: ",")
    let name = asksForClusterName ? session.project.inventory.cluster?.name.value : nil
    if !plan.pending.isEmpty, !options.autoApprove {
      try await console.awaitApproval(
        of: lost.isEmpty
          ? "Apply this plan?" : "Apply this plan? \(lost) must never start again.",
        typing: name ?? (lost.isEmpty ? "yes" : lost),
        otherwise: "apply a saved plan with --auto-approve")
      // A failover may have begun while the question was open.
      try await session.refuseElsewhere()
    }
    return (plan, applied)
  }

  /// The saved plan that was named, if one was.
  private func savedPlan() throws -> SavedPlan? {
    guard let first = plans.first, plans.count == 1, !ProjectOptions.isPlaybook(first),
      !Project.isRole(first)
    else {
      return nil
    }
    return try SavedPlan.read(path: first)
  }

  /// A saved plan says itself what it is about.
  private func refuseIdleOptions() throws {
    guard options.project.request(playbooks: []) == ProjectOptions.standardRequest else {
      throw Failure(
        .invalidInput,
        Diagnostic(
          "a saved plan takes none of --inventory, --limit, --target, --tags, --skip-tags and -e",
          reason: "it is applied exactly, with the options it was made with",
          remedy: "leave them out, or plan again with them"))
    }
  }

  private func refuseUnsafe(
    _ plan: Plan, isSaved: Bool, _ console: Console
  ) throws {
    guard !plan.refusals.isEmpty else { return }
    // Other commands do something as a whole, and a saved plan takes no limit.
    let canLimit = command == "apply" && !isSaved
    let limit = canLimit ? plan.limitWithoutRefusals(options.project.limit) : nil
    let advice = limit.map { " The other hosts can go on with: --limit '\($0)'" }
    console.note("Nothing was applied.\(advice ?? "")\n\n")
    throw Failure(.refused, plan.refusals)
  }

  /// Changes that no fact's summary shows: another value of a secret, a cloned host.
  private func refuseDifferingChanges(
    of saved: SavedPlan, now plan: Plan, key: KeyedFingerprinter
  ) throws {
    let addresses = saved.differingChanges(now: plan)
    guard addresses.isEmpty else {
      if let why = saved.keyMismatch(now: key) { throw Failure(.refused, why) }
      throw Failure(
        .refused,
        addresses.map { address in
          Diagnostic(
            "\(address) would now change differently than planned",
            reason: "something that the plan is based on has changed since",
            remedy: "plan again, review the new plan, and apply it", at: .resource(address))
        })
    }
  }

  private func refuseChangedSources(of saved: SavedPlan, now: [String: String]) throws {
    let changed = saved.changedSources(now: now)
    guard changed.isEmpty else {
      throw Failure(
        .refused,
        changed.map { path in
          Diagnostic(
            "\(path) has changed since the plan was made",
            reason: "the plan is based on its earlier content",
            remedy: "plan again, review the new plan, and apply it")
        })
    }
  }

  private var filesHaveChanged: Diagnostic {
    Diagnostic(
      "files of the inventory have changed since \(command) began",
      reason: "what they change now was not approved",
      remedy: "run it again: it goes on where it is")
  }

  private func refuseApplied(_ saved: SavedPlan, now plan: Plan) throws {
    let left = Set(
      plan.changes.filter { $0.action != .none || $0.status != .planned }.map(\.address))
    let wanted = saved.plan.pending.map(\.address)
    guard !wanted.isEmpty, left.isDisjoint(with: wanted) else { return }
    throw Failure(
      .refused,
      Diagnostic(
        "this plan has been applied already", reason: "nothing of it is left to do",
        remedy: "see when: helix-infra history"))
  }

  private func refuseChangedFacts(
    of saved: SavedPlan, now plan: Plan, key: KeyedFingerprinter
  ) throws {
    let moved = saved.changedFacts(now: plan)
    guard moved.isEmpty else {
      throw Failure(
        .refused, [saved.keyMismatch(now: key)].compactMap(\.self) + moved.map(\.diagnostic))
    }
  }

  private func show(_ plan: Plan, of project: Project, on console: Console) {
    let text = options.detail.text(
      of: plan, hostCount: project.hosts.count,
      style: options.json ? console.errors : console.output)
    // With --json, stdout belongs to the events.
    if options.json { console.note(text) } else { console.answer(text) }
  }

  private func carryOut(
    _ plan: Plan, _ applied: AppliedState, _ session: CommandContext, _ run: RunIdentity,
    _ held: HeldLock?,
    _ progress: Progress, _ signals: StopSignals, _ console: Console
  ) async throws {
    // While somebody thought about it, another run may have come.
    if let loss = await held?.loss { throw Failure(.locked, loss) }
    let record = try failover?.record ?? RunRecord()
    var sinks: [any EventSink] = [record]
    if options.json { sinks.append(EventLines(console)) } else { sinks.append(progress) }
    await progress.expect(plan.graph)
    let stop = StopRequest()
    signals.turn(to: stop)
    await held?.onLoss { stop.request() }
    let summary = await session.apply(
      plan, as: run, fence: held?.fence, parallelism: options.parallelism.parallelism, stop: stop,
      events: MultiplexEventSink(sinks), permit: failover?.permit, ask: progress.ask)
    await progress.finish()
    await session.remember(plan, applied, summary, fence: held?.fence)
    await held?.recheck(after: summary.failures.map(\.diagnostic))
    // Whoever waits for the lock need not wait for our last words.
    await held?.release()
    try await conclude(summary, lost: held?.loss, record, console)
    if let next = next?(session.project.inventory) { console.note("\(next)\n") }
  }

  /// A run that could do nothing is told and recorded like any other.
  private func tellLeftOut(
    _ plan: Plan, _ session: CommandContext, _ run: RunIdentity, _ console: Console
  ) async throws {
    guard failover == nil, let rest = RunText.rest(leftOut: plan.leftOut, takenBack: []) else {
      return
    }
    var sinks: [any EventSink] = [try RunRecord()]
    if options.json { sinks.append(EventLines(console)) }
    _ = await session.apply(
      plan, as: run, fence: nil, parallelism: options.parallelism.parallelism, stop: StopRequest(),
      events: MultiplexEventSink(sinks), permit: nil, ask: { _ in nil })
    console.note("\(rest)\n")
  }

  private func conclude(
    _ summary: RunSummary, lost: Diagnostic?, _ record: RunRecord, _ console: Console
  ) async throws {
    if let failure = await record.failure { console.report([failure]) }
    console.note(RunText(style: console.errors).summary(summary, record: record.path))
    // The cause stands last, where a person looks first.
    if !summary.failures.isEmpty { console.note("\n") }
    console.report(summary.failures.map(\.diagnostic))
    if let lost, summary.verdict != .done { throw Failure(.locked, lost) }
    switch summary.verdict {
    case .done: return
    case .failed: throw ExitStatus.failed.exit
    case .partlyDone where summary.failures.isEmpty && failover?.isWhole == false: return
    case .partlyDone: throw ExitStatus.partlyApplied.exit
    case .interrupted: throw ExitStatus.interrupted.exit
    }
  }
}

extension ApplyRunner {
  /// Applies one native role, for a command of its own.
  init(_ command: String, _ role: RoleSpec, _ request: RoleRequest, _ options: ApplyOptions) {
    self.init(plans: [role.name], options: options, command: command, asks: request)
  }
}

extension Plan {
  /// A limit that leaves out the hosts whose changes are refused; nil when that would not help.
  func limitWithoutRefusals(_ limit: String?) -> String? {
    var refused: Set<HostName> = []
    for change in changes {
      guard case .refused = change.status else { continue }
      guard let host = change.address.host else { return nil }
      refused.insert(host)
    }
    let others = pending.contains { $0.address.host.map { !refused.contains($0) } ?? false }
    guard others, refused.count <= 5 else { return nil }
    return ([limit ?? "all"] + refused.sorted().map { "!\($0)" }).joined(separator: ",")
  }
}

/// Plans, shows the changes, asks for approval and applies them.
struct ApplyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "apply", abstract: "Plan, ask for approval, and apply the changes.",
    discussion: """
      Given a saved plan, applies exactly that plan, or refuses and names the fact that has \
      changed since. Ctrl-C lets running steps finish; a second one stops them. Run apply again \
      to continue where the last run ended.
      """)

  @Argument(
    help: "A saved plan, or playbooks in order (default: \(ProjectOptions.defaultPlaybook)).",
    completion: .file())
  var plans: [String] = []

  @OptionGroup var options: ApplyOptions

  func validate() throws {
    guard let role = plans.first(where: Project.isRole) else { return }
    throw ValidationError("\(role) is a role: name it in a playbook, under roles:")
  }

  func run() async throws { try await ApplyRunner(plans: plans, options: options).run() }
}
