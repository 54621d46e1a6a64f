import HelixApp
import HelixCluster
import HelixK3s
import HelixModel
import HelixRun
import HelixSpec
import HelixVolumes

/// Runs each phase of a failover command as a separate apply.
///
/// Phases do not prompt, because the user has already approved the whole command.
final class PhaseRunner {
  private let settings: RunSettings
  let ui: any FailoverInterface
  private let record: RunRecord
  private var completedPhases: FailoverNotice.Phases = []
  private var started: ContinuousClock.Instant
  private var timedPhases: FailoverNotice.Phases?
  /// Runs before each step, and throws if another run has taken over.
  var checkOwnership: @Sendable () async throws -> Void = {}

  init(
    _ settings: RunSettings, _ ui: any FailoverInterface, _ recorder: CommandRecorder,
    started: ContinuousClock.Instant = .now
  ) throws {
    self.settings = settings
    self.ui = ui
    self.started = started
    record = try recorder.openRecord()
  }

  /// Discards the recorded durations, and restarts the timer.
  func restartTiming() { (completedPhases, started) = ([], .now) }

  /// Excludes all later phases from `phases`, because a drill's clean-up is not part of the recovery time.
  func stopTiming() { timedPhases = phases }

  /// The completed phases and their durations, which add up to the time since the start.
  var phases: FailoverNotice.Phases {
    if let timedPhases { return timedPhases }
    let elapsed = Int((ContinuousClock.now - started).components.seconds)
    return completedPhases + [
      ("checks between phases", completedPhases.reduce(elapsed) { $0 - $1.seconds })
    ]
  }

  /// Applies an operation at a site, or applies `role` if `operation` is nil.
  func apply(
    _ title: String, _ operation: (any ClusterOperation)?, at site: Site,
    role: RoleSpec = K3sRole.role, skipsUnreachableHosts: Bool = false
  ) async throws {
    var request = settings.request
    request.inventory = site.path
    request.playbooks = [role.name]
    try await apply(
      title, operation, request: request, skipsUnreachableHosts: skipsUnreachableHosts)
  }

  /// Applies an operation, or the request's playbooks if `operation` is nil.
  func apply(
    _ title: String, _ operation: (any ClusterOperation)?, request: PlanRequest,
    skipsUnreachableHosts: Bool
  ) async throws {
    ui.note("\n== \(title)\n")
    let start = ContinuousClock.now
    var run = ApplyRun("failover", operation, settings: settings, ui: ui)
    run.settings.request = request
    run.settings.autoApprove = true
    // Disable the preflight checks, because the active-site check would refuse the failover or failback itself.
    run.settings.catalogue.preflights = []
    run.parent = ApplyRun.Parent(record: record, permit: checkOwnership)
    run.parent?.skipsUnreachableHosts = skipsUnreachableHosts
    do {
      try await run.run()
    } catch {
      // Report the failure now, so that it appears before the output of the cleanup phases.
      guard let failure = Failure(classifying: error) else { throw error }
      ui.report(failure.diagnostics)
      throw Failure(failure.status)
    }
    completedPhases.append((title, Int((ContinuousClock.now - start).components.seconds)))
  }

  /// Runs optional work, and reports a failure as a warning instead of failing the failover or failback.
  func runBestEffort(
    _ summary: String, remedy: Remedy, _ work: () async throws -> Void
  ) async throws {
    do {
      try await work()
    } catch {
      guard let failure = Failure(classifying: error), failure.status != .interrupted else {
        throw error
      }
      let reason = failure.diagnostics.first.map { $0.reason ?? $0.summary }
      ui.report([
        Diagnostic(
          summary, reason: reason ?? "see the error above", remedy: remedy, severity: .warning)
      ])
    }
  }

  func apply(_ change: PhaseChange, at site: Site, skipsUnreachableHosts: Bool = false) async throws
  {
    try await apply(change.title, change, at: site, skipsUnreachableHosts: skipsUnreachableHosts)
  }
}
