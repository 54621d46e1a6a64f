import HelixModel
package import HelixPlan

/// The result of requesting a cluster's CA from a registration address.
package enum EndpointProbe: Sendable, Hashable {
  /// A cluster with this CA responds.
  case cluster(ca: String)
  /// Nothing responds, or the service is not k3s.
  case noCluster
  /// The host has no tool that can send the request.
  case unknown

  /// Returns a fact that probes all `address:port` targets in parallel, so that their timeouts do not add up.
  package static func fact(
    _ targets: [String], id: String = "k3s-served"
  ) -> Fact<[String: EndpointProbe]> {
    Fact<[String: EndpointProbe]>(
      id, command: command(targets), parse: parse,
      summary: { answers in
        answers.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.summaryText)" }
          .joined(separator: ", ")
      })
  }

  private static func command(_ targets: [String]) -> Script {
    .endpointsFact(arguments: targets)
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> [String: EndpointProbe] {
    var probes: [String: EndpointProbe] = [:]
    for line in answer.output.split(separator: "\n") {
      let parts = words(of: line)
      guard parts.count == 2 else { continue }
      probes[parts[0]] =
        switch parts[1] {
        case "nothing": .noCluster
        case "unknown": .unknown
        default: .cluster(ca: parts[1])
        }
    }
    return probes
  }

  package var isCluster: Bool { if case .cluster = self { true } else { false } }

  private var summaryText: String {
    switch self {
    case .cluster(let ca): "serves the cluster with CA \(abbreviatedHash(ca))"
    case .noCluster: "serves no cluster"
    case .unknown: "cannot be probed"
    }
  }
}
