import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("the endpoint check after an apply")
struct EndpointCheckTests {
  private static let ca = K3sCaseCluster.ca

  /// Returns the check's warning for the given probe results.
  ///
  /// `results` contains each server's result for the endpoint. `own` is the result for the first server's address.
  private func endpointWarning(_ results: [String], own: String = Self.ca) throws -> Diagnostic? {
    let scenario = try K3sScenario("endpoint 192.0.2.10", "server s1 server", "server s2 server")
    let check = try #require(EndpointCheck(scenario.cluster.inventory))
    var observation = Observation()
    for (host, result) in zip(check.requests.keys.sorted(), results) {
      let request = try #require(check.requests[host]?.first)
      let output = "192.0.2.10:6443 \(result)\n192.0.2.11:6443 \(own)\n"
      observation.hosts[host] = .answered([request.id: FactAnswer(status: 0, output: output)])
    }
    return check.warning(observation)
  }

  @Test("warns and suggests a virtual IP if no server reaches the endpoint")
  func unreachableEndpoint() throws {
    let found = try #require(try endpointWarning(["nothing", "nothing"]))
    #expect(found.severity == .warning)
    #expect(found.remedy?.text.hasSuffix("endpoint: { address: 192.0.2.10 }") == true)
  }

  @Test("does not warn if at least one server reaches the endpoint")
  func reachableEndpoint() throws { #expect(try endpointWarning(["nothing", Self.ca]) == nil) }

  @Test("does not warn if the servers are down or cannot be probed")
  func ignoresInconclusiveProbes() throws {
    #expect(try endpointWarning(["nothing", "nothing"], own: "nothing") == nil)
    #expect(try endpointWarning(["unknown", "unknown"], own: "unknown") == nil)
  }
}
