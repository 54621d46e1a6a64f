import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("a DNS name in place of a node's address")
struct InvalidNodeAddressTests {
  @Test("is refused unless the node already has it", arguments: ["node-ip", "node-external-ip"])
  func refusesOnlyChange(key: String) throws {
    var scenario = try K3sScenario("server master-1 server", "config \(key) a.example.org")
    let refusals: [String] = try scenario.plan().refusals.map(\.summary)
    #expect(refusals.contains("cannot set \(key) of master-1 to \"a.example.org\""), "\(refusals)")
    try scenario.setConfig(of: "master-1", adding: "\(key): a.example.org")
    #expect(try scenario.plan().refusals == [])
  }
}
