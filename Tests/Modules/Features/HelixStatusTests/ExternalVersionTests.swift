import Foundation
import HelixModel
import HelixStatus
@testable import ResourceTestSupport
import Testing

@Suite("status with the external upgrade strategy")
struct ExternalVersionTests {
  @Test("compares k3s.version and the agents with the servers' version")
  func comparesWithServers() throws {
    var cluster = try StatusCase(folder: StatusCase.root.appending(path: "cases/healthy"))
    cluster.upgrade = try K3sCaseCluster("upgrade external").upgrade
    for number in 1...3 { cluster.applyLine("node", ["master-\(number)", "release=v1.30.3+k3s1"]) }
    let problems = try cluster.report().problems.map(\.summary)
    #expect(problems.contains("k3s.version is v1.29.1+k3s2, but the servers have v1.30.3+k3s1"))
    #expect(problems.contains("4 nodes are not running v1.30.3+k3s1"))
  }
}
