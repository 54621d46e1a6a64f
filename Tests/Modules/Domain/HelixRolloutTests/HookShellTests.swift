import HelixCluster
import HelixPlan
@testable import HelixRollout
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("hook annotation scripts")
struct HookShellTests {
  @Test(
    "setting a hook annotation ignores a deleted node but fails on an API error", arguments: [0, 1])
  func setsAnnotation(status: Int) throws {
    let host = try ShellHost()
    try host.program("k3s", "exit \(status)")
    #expect(try host.run(HookAnnotation.all.set("owed", on: ["master-1"])).status == status)
  }

  @Test(
    "the after-all hook waits until changed nodes are ready and uncordoned",
    arguments: [
      ("restart True worker-1 ", 0), (" False worker-1 ", 0), ("restart Unknown worker-1 ", 1),
      ("update True worker-1 update", 1),
    ])
  func waitsForUnavailableNode(row: String, status: Int) throws {
    let host = try ShellHost()
    try host.program("k3s", "echo '\(row)'; echo ' True worker-2 '")
    #expect(try host.run(.run(script: AfterAllHook.allNodesInService.script)).status == status)
  }
}
