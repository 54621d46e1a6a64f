import HelixModel
package import HelixPlan

/// What a host finds when it asks a registration address for a cluster's CA.
package enum EndpointProbe: Sendable, Hashable {
  /// A cluster answers, with this CA.
  case cluster(ca: String)
  /// Nothing answers, or nothing that is a k3s cluster.
  case nothing
  /// The host has no tool to ask with.
  case unknown

  /// What stands behind each of some `address:port`, asked at once, so that dead ones cost one wait.
  package static func fact(
    _ targets: [String], id: String = "k3s-served"
  ) -> Fact<[String: EndpointProbe]> {
    Fact<[String: EndpointProbe]>(
      id, command: command(targets), parse: parse,
      summary: { answers in
        answers.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.word)" }
          .joined(separator: ", ")
      })
  }

  private static func command(_ targets: [String]) -> String {
    renderScript(PackageResources.endpoints_fact_sh, arguments: targets, using: [.caHash, .https])
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> [String: EndpointProbe] {
    var served: [String: EndpointProbe] = [:]
    for line in answer.output.split(separator: "\n") {
      let parts = words(of: line)
      guard parts.count == 2 else { continue }
      served[parts[0]] =
        switch parts[1] {
        case "nothing": .nothing
        case "unknown": .unknown
        default: .cluster(ca: parts[1])
        }
    }
    return served
  }

  package var isCluster: Bool { if case .cluster = self { true } else { false } }

  private var word: String {
    switch self {
    case .cluster(let ca): "serves \(short(ca))"
    case .nothing: "serves nothing"
    case .unknown: "cannot be asked"
    }
  }
}
