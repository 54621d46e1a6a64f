import HelixK3s
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("helix-autoscaler on a removed server", .needsRootOrUserNamespace)
struct AutoscalerUninstallTests {
  @Test("uninstalling k3s stops the service and deletes the Linode API token")
  func removesToken() throws {
    let host = try ShellHost.withSystemd()
    let files = [
      "etc/helix-infra/autoscaler/token", "usr/local/bin/helix-autoscaler",
      "etc/systemd/system/helix-autoscaler.service", "etc/systemd/system/helix-autoscaler.socket",
    ]
    for file in files { try host.root.write("present", to: file) }
    let result = try host.applyIsolated(
      try #require(NodeScripts.uninstallInstruction(.server).script))
    #expect(result.status == 0, "\(result.all)")
    #expect(files.filter { host.root.text(of: $0) == "present" }.isEmpty)
    #expect(try host.calls.contains { $0.contains("--now helix-autoscaler.socket") })
  }
}
