import HelixApp
import HelixCluster
import HelixClusterRecord
import HelixModel
import HelixPlan
import HelixSecrets
import HelixSpec

/// The checks and the preparation of an EC2 target.
extension K3sSite {
  /// Checks the target's inventory, settings, secrets and playbook; an error means that a failover would fail.
  func configurationProblems() async throws -> [Diagnostic] {
    let settings = home.settings
    var problems: [Diagnostic] = []
    do {
      let preview = try TargetPreview(target, beside: home.inventory, vault: settings.vault)
      let project = try preview.preparation(settings.request, settings.catalogue)
      problems += try TargetSettingChecks(preview, preparation: project).problems
      let secrets = SecretsContext(preview.inventory).store(directory: settings.secretsDirectory)
      for secret in preview.inventory.cluster?.k3s.secrets ?? [] {
        _ = try secrets.value(of: secret)
      }
      try await project?.checkAnsibleSyntax { try settings.vault.environment() }
    } catch let problem as Diagnostic {
      problems.append(problem)
    } catch let errors as Diagnostics {
      problems += errors.all
    }
    return problems
  }

  /// Prepares and checks the machines on which k3s has never run.
  ///
  /// Once a move has begun to stop the active site, a failure is only a warning, because it would prolong the outage.
  func prepareNewMachines(in move: FailoverSites) async throws {
    guard move.outline?.beginsFailover ?? true else {
      guard try target.target.preparationPlaybook != nil else { return }
      return try await move.runner.runBestEffort(
        "the new instances of \(name) were not prepared",
        remedy:
          "fix the cause, then apply the playbook with -i \(shellQuoted(home.hostsFile(of: name).path))"
      ) {
        let machines = try await hosts().newMachines().reachable
        try await runPlaybook(on: machines, in: move, skipsUnreachableHosts: true)
      }
    }
    // An unreachable agent must not prevent the recovery of a site that is already down.
    let isOutage: Bool = move.outline.map { $0.situation.state != .running } ?? false
    let found = try await hosts().newMachines()
    let machines: [HostName] = isOutage ? found.reachable : found.reachable + found.unreachable
    guard !machines.isEmpty else { return }
    try await runPlaybook(on: machines, in: move, skipsUnreachableHosts: isOutage)
    try await move.runner.apply(
      "check the instances of \(name)", CheckNewMachines(hosts: machines), at: hosts(),
      skipsUnreachableHosts: isOutage)
  }

  private func runPlaybook(
    on machines: [HostName], in move: FailoverSites, skipsUnreachableHosts: Bool
  ) async throws {
    let site = try hosts()
    let settings = site.settings
    guard !machines.isEmpty,
      let project = try target.preparation(
        settings.request, hostsFile: site.path, settings.catalogue,
        reader: DiskSourceReader(vault: settings.vault))
    else { return }
    var request = project.request
    let others: [HostName] = site.inventory.clusterMembers.filter { !machines.contains($0) }
    if !others.isEmpty {
      let selected: [HostName] = project.hosts.filter { !others.contains($0) }
      guard !selected.isEmpty else { return }
      request.limit = selected.map(\.rawValue).joined(separator: ",")
    }
    try await move.runner.apply(
      "prepare the instances of \(name)", nil, request: request,
      skipsUnreachableHosts: skipsUnreachableHosts)
  }
}

extension ClusterRecord {
  /// Returns whether a move would restore at a target, and has not begun to stop the active site.
  func beginsFailover(to site: SiteName, from origin: Origin) -> Bool {
    site != .home && site != place && stage == .serving && origin != .ownData
  }
}

extension MoveOutline {
  var beginsFailover: Bool { situation.record.beginsFailover(to: destination, from: origin) }
}

extension Failover {
  /// Refuses a failover or drill that the target's configuration would cause to fail, and returns the warnings.
  @discardableResult
  func requireValidConfiguration() async throws -> [Diagnostic] {
    guard target.target.platform == .ec2 else { return [] }
    let problems = try await K3sSite(name: name, home: home).configurationProblems()
    guard problems.allSatisfy({ $0.severity != .error }) else { throw Failure(.refused, problems) }
    return problems
  }

  /// Refuses to stop a running site if its DNS record cannot be switched afterwards.
  func requireSwitchableDNS() async throws {
    guard case .route53 = target.target.dns else { return }
    let observation = try await home.queryAWS(target.stateRequests)
    let errors = try target.dnsProblems(observation).filter { $0.severity == .error }
    guard errors.isEmpty else { throw Failure(.refused, errors) }
  }
}
