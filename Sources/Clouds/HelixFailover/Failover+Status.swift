import FoundationEssentials
import HelixAWS
package import HelixApp
package import HelixClusterRecord
import HelixModel
import HelixSpec
import HelixVolumes

extension Failover {
  /// Shows the active site and the readiness of the named target, or of all targets if `name` is nil.
  ///
  /// - Throws: a `Failure` if a target is not ready.
  package static func status(
    of name: SiteName?, _ settings: RunSettings, _ ui: any FailoverInterface
  ) async throws {
    let home = try Site(settings.request.inventory, settings)
    let targets = try (name.map { [$0] } ?? (home.inventory.aws?.targets ?? []).map(\.site))
      .map { try FailoverTarget($0, in: home.inventory) }
    // If there are no targets, look up an empty name to throw an error about the missing configuration.
    if targets.isEmpty { _ = try FailoverTarget("", in: home.inventory) }
    let now = Int(Date().timeIntervalSince1970)
    var problems: [Diagnostic] = []
    var record: ClusterRecord?
    var objects: ClusterObjects?
    if let file = try ClusterRecordFile(home.inventory, home.secrets) {
      try file.requireSupportedCLI()
      let survey = try await SiteSurvey(home, file)
      switch survey.record {
      case .success(let found):
        record = found
        problems += survey.unexpectedlyRunningSites(by: found).map(found.inactiveSiteRunningError)
        if let warning = survey.declaredVersionWarning(at: found.place, home) {
          ui.report([warning])
        }
        if home.inventory.primaryPools?.pools.isEmpty == false,
          let eks = targets.first(where: { survey.isEKS($0.name) }),
          let warning = found.missingCAHashWarning(
            reported: survey.primaryCAHashes, target: eks.name)
        {
          ui.report([warning])
        }
        do {
          objects = try await survey.objects(at: found.place, home)
        } catch var problem as Diagnostic {
          // A failover does not need the active site.
          problem.severity = .warning
          problems.append(problem)
        }
      case .failure(let problem): problems.append(problem)
      }
    }
    if let record { ui.show(.activeSite(record)) }
    let shared = problems
    for target in targets {
      var status = try await TargetStatus.read(target, at: home, record, now: now)
      let volumes = objects.map { VolumeCoverage($0, target.target, backup: nil) }
      if target.target.isSite {
        let restoreProblem =
          volumes?.restoreProblem
          ?? objects?.namespaceRestoreProblem(of: target.target, in: volumes?.backup?.name)
        status.problems += shared + [restoreProblem].compactMap(\.self) + (volumes?.warnings ?? [])
        status.problems += volumes?.backupWarnings ?? []
        if let objects, record?.place != target.name {
          let checks = ClusterChecks(
            objects: objects, target: target, inventory: home.inventory,
            backup: volumes?.backup?.name, nodeLabels: home.nodeLabels(at: target))
          status.problems += checks.findings
        }
        if let warning = volumes?.ageWarning(for: target.target, now: now) {
          status.problems.append(warning)
        }
      } else if !status.isConfigured {
        // Such a target may be meant to provide only its stack, so it must not fail a check of all targets.
        var problem = target.restoreNotConfiguredError
        if name == nil { problem.severity = .warning }
        status.problems.append(problem)
      }
      try await status.addRetainedResources(at: home, record)
      let lastDrill = record?.passedDrills?[target.name] ?? status.lastECSDrillTime
      ui.show(.targetStatus(status, volumes: volumes, lastDrill: lastDrill))
      problems += status.problems.filter { !problems.contains($0) }
    }
    guard problems.allSatisfy({ $0.severity != .error }) else { throw Failure(.failed, problems) }
    ui.report(problems)
  }
}
