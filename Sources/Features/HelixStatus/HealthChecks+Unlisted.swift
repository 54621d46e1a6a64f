import HelixCluster
import HelixModel

extension HealthChecks {
  /// The errors and warnings for failed list requests.
  ///
  /// Without these diagnostics, checks that depend on a missing list would pass silently.
  var failedListRequestProblems: [Diagnostic] {
    let servers = statusFacts.cluster.servers.compactMap { statusFacts.hosts[$0.host] }
    guard report.status == .running, servers.contains(where: { $0.state?.apiIsReady == true })
    else { return [] }
    let check = { (arguments: String) -> Remedy in
      "check the API: \(kubectl(arguments))"
    }
    guard let messages = statusFacts.apiFacts else {
      return [
        Diagnostic(
          "cannot read the cluster's objects",
          reason: servers.compactMap { $0.apiFacts?.listError }.first
            ?? "no server returned the list of nodes", remedy: check("get nodes,jobs -A"))
      ]
    }
    var problems: [Diagnostic] = []
    if messages.pods == nil {
      problems.append(
        Diagnostic(
          "cannot read the cluster's pods", reason: "the pods of kube-system may not be ready",
          remedy: check("get pods -A")))
    }
    if let error = messages.listError {
      problems.append(
        Diagnostic(
          "cannot list all resource types",
          reason: "components and UpgradePlans may be missing from this report; \(error)",
          remedy:
            "run \(.status); if the error remains, fix the API or webhook that it names",
          severity: .warning))
    }
    if statusFacts.query.readsSnapshotUploads, !statusFacts.hasListedSnapshots {
      problems.append(
        Diagnostic(
          "cannot list the snapshots in S3", reason: "the age of the latest snapshot is unknown",
          remedy: check("get etcdsnapshotfiles"), severity: .warning))
    }
    return problems
  }
}
