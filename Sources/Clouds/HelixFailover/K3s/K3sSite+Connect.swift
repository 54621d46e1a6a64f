import HelixApp
import HelixK3s
import HelixModel
import HelixRun
import HelixSpec

/// The hosts file and kubeconfig that `failover connect` writes.
extension K3sSite {
  func connect(to cluster: String, _ survey: SiteSurvey, _ ui: any FailoverInterface) async throws {
    var hostsFile: String?
    if name != .home {
      guard try survey.writeHostsFile(of: name, home) else {
        throw Diagnostic(
          "active site \(name) has no running servers",
          remedy: "check the state of the failover: \(.failoverStatus)")
      }
      hostsFile = home.hostsFile(of: name).path
    }
    let kubeconfig = home.inventory.cluster?.kubeconfig?.path.value
    if let kubeconfig {
      var request = home.settings.request
      request.inventory = hostsFile ?? home.path
      let project = try Project.load(
        request, operation: AdminKubeconfig(mergingInto: kubeconfig), catalogue: .core,
        vault: home.settings.vault)
      try await fetchKubeconfig(project, ui)
    }
    ui.show(
      .connected(cluster: cluster, site: name, hostsFile: hostsFile, kubeconfig: kubeconfig))
  }

  /// Applies the plan without the cluster lock, and stores no state on the hosts.
  private func fetchKubeconfig(_ project: Project, _ ui: any FailoverInterface) async throws {
    let context = try await CommandContext(
      project, home.settings.connection, secretsDirectory: home.settings.secretsDirectory,
      events: MultiplexEventSink([]))
    do {
      let plan = try await context.plan(checksIdentity: false).plan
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
