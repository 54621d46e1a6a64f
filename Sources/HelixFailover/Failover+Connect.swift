package import HelixApp
import HelixK3s
import HelixModel
import HelixRun
import HelixSpec

extension Failover {
  /// Writes the hosts file and the kubeconfig of the active site on this machine, and changes nothing else.
  package static func connect(_ settings: RunSettings, _ ui: any FailoverInterface) async throws {
    let home = try Site(settings.request.inventory, settings)
    if let site = home.inventory.target {
      throw Diagnostics(targetInventoryRefusal(site, home.path))
    }
    guard let file = try ClusterRecordFile(home.inventory, home.secrets) else {
      throw Diagnostics(
        Diagnostic(
          "failover is not set up",
          reason:
            "it needs an ec2 or eks target and \"version: 2\" in aws.yaml, and snapshots in S3",
          remedy: "see docs/guides/failover.md"))
    }
    let survey = try await SiteSurvey(home, file)
    let active = try survey.record.mapError { Failure(.refused, $0) }.get().place
    if home.inventory.isEKS(active) {
      let target = try FailoverTarget(active, in: home.inventory)
      _ = try await home.objects(at: target)
      return ui.show(
        .connectedToEKS(cluster: file.cluster, site: active, kubeconfig: target.kubeconfig))
    }
    var hostsFile: String?
    if active != ClusterRecord.home {
      guard try survey.writeHostsFile(of: active, home) else {
        throw Diagnostic(
          "active site \(active) has no running servers",
          remedy: "check the state of the failover: helix-infra failover status")
      }
      hostsFile = home.hostsFile(of: active).path
    }
    let kubeconfig = home.inventory.cluster?.kubeconfig?.path.value
    if let kubeconfig {
      var request = settings.request
      request.inventory = hostsFile ?? home.path
      let project = try Project.load(
        request, operation: AdminKubeconfig(mergingInto: kubeconfig), catalogue: .core,
        vault: settings.vault)
      try await fetchKubeconfig(project, settings, ui)
    }
    ui.show(
      .connected(cluster: file.cluster, site: active, hostsFile: hostsFile, kubeconfig: kubeconfig))
  }

  /// Applies the plan without the cluster lock, and stores no state on the hosts.
  private static func fetchKubeconfig(
    _ project: Project, _ settings: RunSettings, _ ui: any FailoverInterface
  ) async throws {
    let context = try await CommandContext(
      project, settings.connection, secretsDirectory: settings.secretsDirectory,
      events: MultiplexEventSink([]))
    do {
      let plan = try await context.plan().plan
      ui.report(plan.warnings)
      guard plan.refusals.isEmpty else { throw Failure(.failed, plan.refusals) }
      try await context.mergeKubeconfig(plan, events: MultiplexEventSink([]))
    } catch {
      await context.close()
      throw error
    }
    await context.close()
  }
}
