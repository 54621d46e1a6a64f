package import HelixModel
import HelixPlan
package import HelixRun
import HelixSpec

extension CommandContext {
  /// Returns the inputs and changes of a plan for its run record; nil if the run will have no record.
  func overview(of plan: Plan) async -> RunOverview? {
    guard !plan.pendingChanges.isEmpty || !plan.deferredScopes.isEmpty else { return nil }
    var git: RunOverview.Revision?
    if let shell = try? await connections.shells.shell(to: .thisMachine) {
      git = await .read(
        inventory: project.request.inventory, sources: Array(project.sources.keys), shell: shell)
    }
    return RunOverview(plan, arguments: project.recordedArguments, git: git)
  }

  func storeSummary(of record: RunRecord) async {
    await record.markShared(with: project.request.inventory)
    await connections.storeSummary(
      of: record, on: project.inventory.cluster?.k3s.servers ?? [], timeout: .seconds(3))
  }
}

extension HostConnections {
  /// Stores the run summary on each server.
  ///
  /// If k3s is not installed on a server, that server's history is deleted instead.
  package func storeSummary(of record: RunRecord, on servers: [HostName], timeout: Duration) async {
    // The redactor needs no secret values, because the executor has already redacted the declared secrets.
    let redactor = TextRedactor(values: [])
    await ClusterHistory(servers: servers, shells: shells).store(
      record.excerpt, id: record.id, marker: K3sPaths.binary, timeout: timeout
    ) { redactor.redacted(journal: $0) }
  }
}
