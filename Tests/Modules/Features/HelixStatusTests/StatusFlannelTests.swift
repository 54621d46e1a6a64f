import Foundation
import HelixModel
@testable import HelixStatus
import ResourceTestSupport
import Testing

@Suite("status of flannel's addresses")
struct StatusFlannelTests {
  @Test(
    "reports a server whose flannel uses the virtual IP",
    arguments: [
      ("virtual-ip", "192.0.2.10", true), ("virtual-ip", "192.0.2.12", false),
      ("endpoint", "192.0.2.10", false),
    ])
  func virtualIP(endpoint: String, published: String, isReported: Bool) throws {
    var cluster = try StatusCase(folder: StatusCase.root.appending(path: "cases/healthy"))
    cluster.applyLine(endpoint, ["192.0.2.10"])
    cluster.extraRows = ["flannel\tmaster-2\t\(published)\t"]
    let errors = try cluster.report().problems.filter { $0.severity == .error }.map(\.summary)
    let summary = "flannel on master-2 uses virtual IP 192.0.2.10 as the node's address"
    #expect(errors == (isReported ? [summary] : []))
  }

  @Test(
    "warns about VXLAN on a public address",
    arguments: [("203.0.113.7", true), ("100.64.0.7", false)])
  func publicAddress(published: String, isReported: Bool) throws {
    var cluster = try StatusCase(folder: StatusCase.root.appending(path: "cases/healthy"))
    cluster.extraRows = ["flannel\tmaster-2\t\(published)\t"]
    let summaries = try cluster.report().problems.map(\.summary)
    #expect(
      summaries.contains("flannel uses VXLAN on the public addresses of master-2") == isReported)
  }
}
