@testable import HelixFailover
import HelixKubernetes
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("site-specific Cilium settings")
struct CiliumPortabilityTests {
  private func severities(_ rows: String, agents: Int = 2) throws -> [Diagnostic.Severity] {
    var target = VolumeCluster.target(nil)
    target.agents = agents
    let cilium = try #require(CiliumSettings(rows))
    return CiliumPortability(cilium: cilium, target: target, primaryAddresses: ["192.0.2.10"])
      .findings.map(\.severity)
  }

  @Test("reports an error only if the target certainly has no pod network")
  func severity() throws {
    #expect(try severities(ciliumRows()) == [])
    #expect(try severities(ciliumRows(apiHost: "127.0.0.1", devices: "eth0 en+")) == [])
    #expect(try severities(ciliumRows(apiHost: "192.0.2.10")) == [.error])
    #expect(try severities(ciliumRows(apiHost: "api.example.org")) == [.warning])
    #expect(try severities(ciliumRows(routingMode: "native")) == [.error])
    #expect(try severities(ciliumRows(routingMode: "native"), agents: 0) == [])
    #expect(try severities(ciliumRows(devices: "eth+,eno1")) == [.warning])
  }
}
