import FoundationEssentials
import HelixAWS
import HelixApp
import HelixClusterRecord
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import HelixVolumes

/// Runs failovers, failbacks and drills of an ECS target.
struct ServiceFailover: TargetFailover {
  private let home: Site
  private let target: FailoverTarget
  private let ui: any FailoverInterface
  private let skipsChecks: Bool

  private var name: SiteName { target.name }

  init(
    _ home: Site, _ target: FailoverTarget, _ choices: FailoverChoices, _ ui: any FailoverInterface
  ) throws {
    self.home = home
    self.target = target
    self.ui = ui
    skipsChecks = choices.skipsChecks
    guard choices.snapshot == nil, choices.backup == nil, choices.activeSite == nil,
      !choices.discardsTarget
    else {
      throw Diagnostics(
        Diagnostic(
          "--discard-target, --snapshot, --backup and --place do not apply to target \(name)",
          reason: "an ecs target restores no data, and does not change the active site",
          remedy: "omit them"))
    }
    guard target.target.dns == nil || !target.template.listeners.isEmpty else {
      throw Diagnostics(
        Diagnostic(
          "target \(name) sets dns, but none of its services has a port",
          remedy: "add the port on which a container listens, or remove dns",
          at: target.target.name.location))
    }
  }

  func plan(isPlanned: Bool) async throws {
    let plan = try await home.machinesPlan(of: target, ui)
    ui.show(.machinesPlan(plan))
    ui.show(.serviceOutline(target, .failover, site: name))
    ui.report(target.portConflictWarnings)
    guard plan.refusals.isEmpty else { throw Failure(.refused) }
  }

  func move(to destination: SiteName, isPlanned: Bool) async throws {
    guard destination == .home else {
      return try await run(.failover, "Start the services of \(name)?")
    }
    let state = try await home.read(target.ecsState, of: target)
    guard state.mayServe else {
      throw Failure(
        .refused,
        target.unfinishedDrillDiagnostic(state, .error)
          ?? Diagnostic(
            "the services of \(name) are not in use", reason: "there is nothing to fail back",
            remedy: "check the target: \(.failoverStatus(of: "\(name)"))"))
    }
    try await run(
      .failback, "Switch traffic back, and stop the services of \(name)?",
      to: failbackTrafficTarget())
  }

  func drill() async throws {
    try target.requireDrillIsolation()
    if try await home.read(target.ecsState, of: target).mayServe {
      throw Failure(.refused, ECSState.drillWhileServingError)
    }
    // Check the DNS record explicitly. A drill does not switch traffic, so it would otherwise miss DNS problems.
    var obstacles = try target.dnsProblems(await home.queryAWS(target.stateRequests))
    obstacles += target.portConflicts.filter { $0.severity == .error }
    guard obstacles.isEmpty else { throw Failure(.refused, obstacles) }
    try await run(.drill, "Start the services of \(name), and stop them after the drill?")
  }

  /// Returns the target that receives traffic after a failback, or nil for the primary site.
  ///
  /// The active target receives the traffic if it shares this target's DNS record. A warning is reported if the cluster
  /// is not serving at the selected site.
  private func failbackTrafficTarget() async throws -> FailoverTarget? {
    guard target.target.dns != nil,
      let record = try await ClusterRecordFile(home.inventory, home.secrets)?.read()?.record
    else { return nil }
    let active = try? FailoverTarget(record.place, in: home.inventory)
    let site = active.flatMap { target.hasDNSRecord(otherThanThatOf: $0) ? nil : $0 }
    let name = site?.name ?? .home
    if record.place != name || record.stage != .serving || record.isActiveSiteUnused {
      ui.report([
        Diagnostic(
          "traffic would go to site \(name), where cluster \(record.cluster) is not serving",
          reason: "the cluster is at site \(record.place), or is being moved",
          remedy: "complete the move or the failback of the cluster first", severity: .warning)
      ])
    }
    return site
  }

  private func run(
    _ command: FailoverNotice.ServiceCommand, _ question: String, to site: FailoverTarget? = nil
  ) async throws {
    ui.show(.serviceOutline(target, command, site: site?.name ?? .home))
    ui.report(target.portConflictWarnings)
    if !home.settings.autoApprove {
      try await ui.awaitApproval(of: question, typing: name.rawValue)
    }
    let recorder = CommandRecorder()
    let services = try ECSServices(
      home, target, activeTarget: site, skipsChecks: skipsChecks, ui, recorder)
    try await recorder.run(home.settings) { _ in
      guard command == .drill else { return try await ServiceMove(services).run(command) }
      try await home.postponeDeadlines(of: [target]) {
        try await ServiceMove(services).run(command)
      }
    }
    let addresses = (try? await home.read(target.ecsState, of: target).addresses) ?? []
    ui.show(.servicesMoved(target: name, command, addresses: addresses, services.runner.phases))
  }
}

/// The AWS implementation of the `ServiceMove` phases.
private struct ECSServices: TargetServices {
  let runner: PhaseRunner
  private let home: Site
  private let target: FailoverTarget
  private let activeTarget: FailoverTarget?
  private let skipsChecks: Bool

  private var name: SiteName { target.name }
  private var cluster: String { target.template.name }
  private var awsCLI: ScriptLibrary { .awsCLI(region: target.target.region.value) }

  init(
    _ home: Site, _ target: FailoverTarget, activeTarget: FailoverTarget?, skipsChecks: Bool,
    _ ui: any FailoverInterface, _ recorder: CommandRecorder
  ) throws {
    self.home = home
    self.target = target
    self.activeTarget = activeTarget
    self.skipsChecks = skipsChecks
    runner = try PhaseRunner(home.settings, ui, recorder)
  }

  private func state() async throws -> ECSState { try await home.read(target.ecsState, of: target) }

  private func change(_ title: String, _ instructions: [Instruction]) -> PhaseChange {
    PhaseChange(
      type: "services", title: title, host: .aws, reason: "requested", instructions: instructions)
  }

  private func ecsInstruction(_ title: String, _ call: String) -> Instruction {
    .run(titled: title, renderScript("\(awsCLI)\naws ecs \(call)"))
  }

  private func tagInstruction(_ key: String, _ value: String, _ state: ECSState) -> Instruction {
    ecsInstruction(
      "set the tag \(key)",
      "tag-resource --resource-arn \(shellQuoted(state.arn ?? "")) --tags \(shellQuoted("key=\(key),value=\(value)"))"
    )
  }

  private func scaleInstruction(_ service: String, to size: Int) -> Instruction {
    ecsInstruction(
      "scale service \(service) to \(size)",
      "update-service --cluster \(cluster) --service \(shellQuoted(service)) --desired-count \(size) >/dev/null"
    )
  }

  private func waitUntilStable(_ service: String, tasks: Int) -> Instruction {
    .wait(
      Wait.onEC2(
        "service \(service) is stable",
        script: target.template.serviceStableScript(service, tasks: tasks), timeout: 1200,
        interval: 3))
  }

  /// Waits until ECS reports a new or removed claim, because a stale one would look like another run.
  ///
  /// The API is eventually consistent (botocore's description of RunTask).
  private func waitForClaim(replacing earlier: String?) -> Instruction {
    let script = renderScript(
      """
      \(awsCLI)
      claim=$(aws ecs describe-clusters --clusters \(cluster) --include TAGS --output text \\
        --query "clusters[0].tags[?key=='\(ECSState.usageTag)'] | [0].value") &&
        [ "$claim" != \(shellQuoted(earlier ?? "None")) ]
      """)
    return .wait(Wait.onEC2("ECS reports the change", script: script, timeout: 300, interval: 1))
  }

  func mayServe() async throws -> Bool { try await state().mayServe }

  /// Updates the stack, unless that would scale running services to 0.
  private func updateStack() async throws {
    let state = try await state()
    guard state.totalTaskCount > 0 else {
      return try await runner.apply(
        "update the stack of \(name)", UpdateStack(target: target), at: home)
    }
    let reason = "the stack of \(name) is not updated while its tasks run"
    if let new = target.target.services.first(where: { state.desiredTaskCounts[$0.name] == nil }) {
      throw Failure(
        .refused,
        Diagnostic(
          "service \(new.name) does not exist yet", reason: reason,
          remedy: "revert that change in aws.yaml until the services are stopped",
          at: target.target.name.location))
    }
    guard try target.state(await home.queryAWS(target.stateRequests)).problem != nil else { return }
    runner.ui.report([
      Diagnostic(
        "the services keep their earlier settings", reason: reason,
        remedy: "the next failover or drill applies the changes in aws.yaml", severity: .warning)
    ])
  }

  func claim(for command: FailoverNotice.ServiceCommand) async throws {
    if command != .failback { try await updateStack() }
    let state = try await state()
    // A failover may have begun while the stack was being updated.
    guard command != .drill || !state.mayServe else {
      throw Diagnostic("a failover to \(name) has begun")
    }
    let use = "\(command.rawValue) \(UUID().uuidString.prefix(8).lowercased())"
    try await runner.apply(
      change(
        "claim \(name) for this \(command.rawValue)",
        [tagInstruction(ECSState.usageTag, use, state), waitForClaim(replacing: state.usage)]),
      at: home)
    runner.checkOwnership = { [home, target, name] in
      guard try await home.read(target.ecsState, of: target).usage != use else { return }
      throw Diagnostic(
        "another failover command has taken over target \(name)",
        remedy: "check the target: \(.failoverStatus)")
    }
  }

  func setDeadline() async throws { try await home.drillDeadline(of: target).set(with: runner) }

  func removeDeadline() async throws {
    try await home.drillDeadline(of: target).revoke(with: runner)
  }

  func start() async throws {
    let services = target.target.services
    try await runner.apply(
      change(
        "start the services of \(name)",
        services.map { scaleInstruction($0.name, to: $0.count) }
          + services.map { waitUntilStable($0.name, tasks: $0.count) }),
      at: home)
  }

  func check() async throws {
    try await runner.apply(
      "run health checks", TargetOperation.check(target, addresses: state().addresses), at: home)
    runner.stopTiming()
  }

  func switchToServices() async throws {
    try await home.drillDeadline(of: target).cleanUp(with: runner) {
      try await switchTraffic(to: name, state().addresses)
    }
  }

  /// Waits for a Ready node and cluster DNS, or relies on `checks` without access to the cluster, which ECS does not require.
  private func requireServingCluster() async throws {
    let site: SiteName = activeTarget?.name ?? .home
    let platform = home.platform(of: site)
    guard let objects = try? await platform.objects() else {
      guard target.target.dns == nil || !target.target.checks.isEmpty else {
        throw Diagnostic(
          "site \(site) may still be down, so traffic was not switched",
          reason: "this machine cannot query the cluster, and the target has no checks",
          remedy: TargetPurpose.failover.remedy(
            "start the cluster or add checks to aws.yaml"), at: target.target.name.location)
      }
      return runner.ui.report([
        Diagnostic(
          "the nodes and the cluster DNS at site \(site) were not checked",
          reason: "this machine cannot query the cluster, so only the checks in aws.yaml apply",
          severity: .warning)
      ])
    }
    let health = SiteHealth(api: objects.api, target: target.target, purpose: .failover)
    try await runner.apply(health.servingPhase, at: platform.hosts(), skipsUnreachableHosts: true)
  }

  func switchToCluster() async throws {
    if !skipsChecks { try await requireServingCluster() }
    // Read the TTL first, because the switch replaces it.
    let ttl = try await dnsCacheSeconds()
    if let activeTarget {
      try await switchTraffic(
        to: activeTarget.name, home.platform(of: activeTarget.name).addresses())
    } else {
      try await switchTraffic(to: .home, home.homeAddresses(of: target))
    }
    guard ttl > 0 else { return }
    var wait = change(
      "wait \(ttl) s for cached DNS answers to expire", [.run(script: "sleep \(ttl)")])
    wait.timeout += ttl
    try await runner.apply(wait, at: home)
  }

  /// Returns how long clients may still use the services after a switch, up to an hour.
  private func dnsCacheSeconds() async throws -> Int {
    // The TTL behind a DNS command is unknown, so assume the one that helix-infra sets in Route 53.
    guard let record = target.record else { return target.target.dns == nil ? 0 : 60 }
    let state = try await home.read(record.stateFact, of: target)
    return min(state.ttlSeconds, 3600)
  }

  private func switchTraffic(to site: SiteName, _ addresses: [String]) async throws {
    try await runner.apply(
      "switch traffic to \(site)",
      TargetOperation.switchTraffic(of: target, to: addresses, site: site),
      at: home)
  }

  func stop(passedDrill: Bool) async throws {
    let state = try await state()
    // Scale down the services that ECS reports, because aws.yaml may have changed since they were started.
    var instructions = state.desiredTaskCounts.keys.sorted().map { scaleInstruction($0, to: 0) }
    instructions += try await home.drillDeadline(of: target).cleanUpInstructions()
    if passedDrill {
      instructions.append(
        tagInstruction(ECSState.drillTag, "\(Int(Date().timeIntervalSince1970))", state))
    }
    instructions.append(
      ecsInstruction(
        "remove the tag \(ECSState.usageTag)",
        "untag-resource --resource-arn \(shellQuoted(state.arn ?? "")) --tag-keys \(ECSState.usageTag)"
      ))
    if let claim = state.usage { instructions.append(waitForClaim(replacing: claim)) }
    try await runner.apply(change("stop the services of \(name)", instructions), at: home)
  }
}
