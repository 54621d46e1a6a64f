package import HelixModel
package import HelixPlan

/// The host facts printed by `helix-infra facts`.
package struct FactsReport {
  /// The result for one host.
  package enum Entry {
    case known(HostFacts)
    case unreachable(Diagnostic)
  }

  /// The results, in the order of the host selection.
  package let entries: [(host: HostName, entry: Entry)]
  /// The errors for responses that could not be parsed.
  package private(set) var parseErrors: [Diagnostic] = []
  /// The warnings for hosts on which the login user could not become root.
  package let warnings: [Diagnostic]

  /// Returns unprivileged fact requests for each host where the login user could not become root.
  package static func followUp(_ observation: Observation) -> [HostName: [FactRequest]] {
    observation.hosts.compactMapValues { result in
      guard case .answered(let answers) = result, HostFacts.rootFailure(in: answers) != nil,
        HostFacts.requestsWithoutRoot.allSatisfy({ answers[$0.id] == nil })
      else { return nil }
      return HostFacts.requestsWithoutRoot
    }
  }

  package init(_ observation: Observation, of hosts: [HostName]) {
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
  package var isComplete: Bool {
    entries.allSatisfy { if case .known = $0.entry { true } else { false } }
  }
}

extension FactsReport: Encodable {
  private enum Key: String, CodingKey { case format, version, hosts }

  package func encode(to encoder: any Encoder) throws {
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

  package func encode(to encoder: any Encoder) throws {
    switch self {
    case .known(let facts): try facts.encode(to: encoder)
    case .unreachable(let diagnostic):
      var container = encoder.container(keyedBy: Key.self)
      try container.encode(diagnostic, forKey: .unreachable)
    }
  }
}
