import ArgumentParser
import HelixApp
import HelixModel
import HelixPlan
import HelixStatus

/// Shows facts about the selected inventory hosts.
struct FactsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "facts", abstract: "Show facts about hosts: OS, hardware, network and k3s.",
    discussion: """
      Queries the hosts in parallel and changes nothing. Does not need a playbook. Without sudo, \
      shows what the login user can read. If a host is unreachable, shows the other hosts and \
      exits with 1.

      Examples:
        helix-infra facts
        helix-infra facts agent --json
      """)

  @Argument(
    help: "Ansible host pattern that selects the hosts.", completion: HostCompletion.patterns)
  var pattern = "all"

  @Flag(help: "Print the facts as JSON; see `helix-infra schema facts`.")
  var json = false

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let selection = try HostSelection.read(pattern, in: try inventory.read())
      console.report(selection.inventory.warnings)
      let requests = Dictionary(
        selection.names.map { ($0, HostFacts.requests) }, uniquingKeysWith: { first, _ in first })
      let observation = try await HostConnections(
        selection.inventory, only: Set(selection.names), connection.settings()
      )
      .observe(requests, Progress(console), followUp: FactsReport.followUp)
      let report = FactsReport(observation, of: selection.names)
      console.report(report.parseErrors + report.warnings)
      if json {
        console.writeOutput(try report.jsonDocument(console.commands))
      } else {
        console.writeOutput(FactsText(style: console.output).render(report))
      }
      guard report.isComplete else { throw Failure(.failed) }
    }
  }
}
