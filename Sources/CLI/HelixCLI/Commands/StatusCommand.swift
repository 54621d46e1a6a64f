import ArgumentParser
import FoundationEssentials
import HelixApp
import HelixModel
import HelixRun
import HelixStatus

/// Shows the health of the cluster, as text or JSON.
struct StatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status",
    abstract: "Show the health of the cluster.",
    discussion: """
      Queries all hosts in parallel and changes nothing. Does not need a playbook. Also works \
      when the cluster is down, because the state of disks, services and etcd is read directly \
      from the hosts.

      Exits with 0 if the cluster is healthy, even with warnings, and with 1 if it is unhealthy. \
      With --detailed-exitcode, warnings cause exit status 2.

      Examples:
        helix-infra status
        helix-infra status --limit agent --json
      """)

  @Option(
    name: .shortAndLong,
    help: ArgumentHelp(
      "Show only hosts that match this Ansible host pattern. Servers are always queried.",
      valueName: "pattern"), completion: HostCompletion.patterns)
  var limit = "all"

  @Flag(help: "Print the status as JSON; see `helix-infra schema status`.")
  var json = false

  @Flag(help: "Exit with 2 if the cluster is healthy but has warnings.")
  var detailedExitcode = false

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let selection = try HostSelection.read(
        limit, in: try inventory.read(), checksClusterNodes: true)
      console.report(selection.inventory.warnings)
      guard let cluster = selection.inventory.cluster else {
        throw Diagnostics(Self.noClusterError(in: selection.inventory.directory))
      }
      let query = try StatusQuery(
        cluster, inventory: selection.inventory, shown: selection.names, pools: Catalogue.all.pools)
      let progress = Progress(console)
      let observation = try await HostConnections(
        selection.inventory, only: Set(selection.inventory.clusterMembers), connection.settings()
      )
      .observe(
        query.requiredFacts, progress, events: UnreachableHostFilter(progress),
        followUp: {
          query.followUp(to: $0).merging(
            LostCluster.followUpFacts(cluster, $0), uniquingKeysWith: +)
        })
      var report = query.report(
        observation, now: Int(Date().timeIntervalSince1970), hasEnded: \.hasExited)
      if report.status == .new, let lost = LostCluster(selection.inventory, observation),
        let error = lost.error()
          ?? lost.errorFromBucket(
            SecretsContext(selection.inventory).store(directory: secrets.secrets))
      {
        // The advice for the single nodes assumes that the cluster exists, or never did.
        report.problems = [error]
      }
      if json {
        console.writeOutput(try report.jsonDocument(console.commands))
      } else {
        console.writeOutput(StatusText(style: console.output).render(report))
      }
      let status: ExitStatus = exitStatus(for: report)
      guard status == .success else { throw Failure(status) }
    }
  }

  func exitStatus(for report: StatusReport) -> ExitStatus {
    guard report.isHealthy else { return .failed }
    return detailedExitcode && !report.problems.isEmpty ? .changesPending : .success
  }

  static func noClusterError(in directory: String) -> Diagnostic {
    Diagnostic(
      "no cluster is defined", reason: "the inventory has no cluster.yaml",
      remedy:
        "create cluster.yaml with the keys cluster and k3s, or inspect the hosts with: \(.facts)",
      at: SourceLocation(file: "\(directory)/cluster.yaml", line: 1, column: 1))
  }
}

/// Drops the events for unreachable hosts, because the status report includes their errors.
private struct UnreachableHostFilter: EventSink {
  private let sink: any EventSink

  init(_ sink: any EventSink) { self.sink = sink }

  func report(_ event: Event) async {
    if case .factGatheringFailed = event { return }
    await sink.report(event)
  }
}
