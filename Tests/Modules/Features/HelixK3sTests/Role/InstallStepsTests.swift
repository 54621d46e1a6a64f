import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the steps of an installation")
struct InstallStepsTests {
  @Test("a new cluster's other nodes receive the binary while the first server starts")
  func firstServerUploadsFirst() throws {
    let plan = try K3sScenario(
      "endpoint 192.0.2.10", "server master-1 fresh", "server master-2 fresh",
      "server master-3 fresh", "agent worker-1 fresh"
    ).plan()
    let unit = try plan.requireStep("master-1/k3s-unit#write")
    for host in ["master-2", "master-3", "worker-1"] {
      let upload = try plan.requireStep("\(host)/k3s-artifact#install")
      #expect(upload.follows == [unit.id])
      #expect(upload.after.isEmpty)
    }
  }

  @Test(
    "one command creates the environment file and the links, and stops at a failure",
    arguments: [true, false])
  func supportFiles(canChangeOwner: Bool) throws {
    let step = try K3sScenario("server master-1 fresh").plan().requireStep(
      "master-1/k3s-unit#write")
    let scripts: [String] = step.instructions.compactMap(\.script)
    try #require(scripts.count == 1)
    let host = try ShellHost.withSystemd()
    try host.stub("chown", canChangeOwner ? "true" : "false")
    let result = try host.apply(scripts[0])
    #expect((result.status == 0) == canChangeOwner, "\(result.all)")
    let files = try host.output(
      of: "stat -c %a /etc/systemd/system/k3s.service.env; ls /usr/local/bin")
    #expect(files == (canChangeOwner ? "600\ncrictl\nctr\nkubectl\n" : "600\n"))
  }
}
