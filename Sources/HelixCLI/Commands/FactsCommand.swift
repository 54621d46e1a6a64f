import ArgumentParser
import HelixApp
import HelixModel
import HelixPlan
import HelixStatus

/// Shows facts about any hosts of the inventory.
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
        console.writeOutput(try report.jsonDocument())
      } else {
        console.writeOutput(FactsText(style: console.output).render(report))
      }
      guard report.isComplete else { throw Failure(.failed) }
    }
  }
}

/// The facts of hosts, as `facts` prints them.
struct FactsReport {
  /// The result for one host.
  enum Entry {
    case known(HostFacts)
    case unreachable(Diagnostic)
  }

  /// The results, in the order of the host selection.
  let entries: [(host: HostName, entry: Entry)]
  /// The errors for responses that could not be parsed.
  private(set) var parseErrors: [Diagnostic] = []
  /// The warnings for hosts on which the login user could not become root.
  let warnings: [Diagnostic]

  /// Returns the requests for the hosts on which the login user could not become root.
  static func followUp(_ observation: Observation) -> [HostName: [FactRequest]] {
    observation.hosts.compactMapValues { result in
      guard case .answered(let answers) = result, HostFacts.rootFailure(in: answers) != nil,
        HostFacts.requestsWithoutRoot.allSatisfy({ answers[$0.id] == nil })
      else { return nil }
      return HostFacts.requestsWithoutRoot
    }
  }

  init(_ observation: Observation, of hosts: [HostName]) {
    var parseErrors: [Diagnostic] = []
    var warnings: [Diagnostic] = []
    entries = hosts.map { host in
      do throws(Diagnostic) {
        guard case .answered(let answers)? = observation.hosts[host] else {
          throw observation.unreachableReason(of: host) ?? Diagnostic("\(host) was not queried")
        }
        do throws(Diagnostic) {
          let facts = try HostFacts(answers)
          if var failure = HostFacts.rootFailure(in: answers) {
            failure.severity = .warning
            warnings.append(failure)
          }
          return (host, .known(facts))
        } catch {
          var located = error
          located.place = located.place ?? .host(host, address: nil)
          parseErrors.append(located)
          throw located
        }
      } catch {
        return (host, .unreachable(error))
      }
    }
    self.parseErrors = parseErrors
    self.warnings = warnings
  }

  /// Whether every host has reported its facts.
  var isComplete: Bool {
    entries.allSatisfy { if case .known = $0.entry { true } else { false } }
  }
}

extension FactsReport: Encodable {
  private enum Key: String, CodingKey { case format, version, hosts }

  func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: Key.self)
    try container.encode("helix-infra/facts", forKey: .format)
    try container.encode(1, forKey: .version)
    let hosts = entries.map { ($0.host.rawValue, $0.entry) }
    try container.encode(
      Dictionary(hosts, uniquingKeysWith: { first, _ in first }), forKey: .hosts)
  }
}

extension FactsReport.Entry: Encodable {
  private enum Key: String, CodingKey { case unreachable }

  func encode(to encoder: any Encoder) throws {
    switch self {
    case .known(let facts): try facts.encode(to: encoder)
    case .unreachable(let diagnostic):
      var container = encoder.container(keyedBy: Key.self)
      try container.encode(diagnostic, forKey: .unreachable)
    }
  }
}
