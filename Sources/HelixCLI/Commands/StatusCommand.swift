import ArgumentParser
import Foundation
import HelixApp
import HelixModel
import HelixRun
import HelixStatus

/// Shows the health of the cluster, as text or JSON.
struct StatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status",
    abstract: "Show the health of the cluster; exits with 1 when unhealthy.",
    discussion: """
      Queries all hosts in parallel and changes nothing. Needs no playbook. Also works when the \
      cluster is down: disks, services and etcd are read on the hosts themselves.

      Exits with 0 when the cluster is healthy, even with warnings, and with 1 when it is \
      unhealthy.
      """)

  @OptionGroup var inventory: InventoryOptions

  @Option(
    help: "Show only these hosts, as an Ansible host pattern; servers are always queried.")
  var limit = "all"

  @OptionGroup(title: "Hosts") var connection: ConnectionOptions
  @OptionGroup var common: CommonOptions

  @Flag(help: "Print it as JSON; `helix-infra schema status` describes it.")
  var json = false

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let selection = try HostSelection.read(limit, in: try inventory.read())
      console.report(selection.inventory.warnings)
      guard let cluster = selection.inventory.cluster else { throw Diagnostics(noCluster) }
      let inquiry = try StatusQuery(
        cluster, inventory: selection.inventory, shown: selection.names)
      let progress = Progress(console)
      let observation = try await HostConnections(selection.inventory, connection.settings())
        .observe(
          inquiry.requiredFacts, progress, events: UnreachableHostFilter(progress),
          followUp: inquiry.followUp)
      let report = inquiry.report(
        observation, now: Int(Date().timeIntervalSince1970), hasEnded: \.isGone)
      if json {
        console.answer(try report.jsonDocument())
      } else {
        console.answer(StatusText(style: console.output).render(report))
      }
      guard report.isHealthy else { throw Failure(.failed) }
    }
  }

  private var noCluster: Diagnostic {
    Diagnostic(
      "there is no cluster to show", reason: "the inventory has no cluster.yaml",
      remedy: "write one with cluster: and k3s:, or show the hosts with: helix-infra facts",
      at: SourceLocation(file: "\(inventory.folder)/cluster.yaml", line: 1, column: 1))
  }
}

/// Passes events on, but for why a host is silent: the answer says that in its place.
private struct UnreachableHostFilter: EventSink {
  private let sink: any EventSink

  init(_ sink: any EventSink) { self.sink = sink }

  func report(_ event: Event) async {
    if case .hostSilent = event { return }
    await sink.report(event)
  }
}
