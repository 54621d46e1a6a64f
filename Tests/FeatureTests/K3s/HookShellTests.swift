import HelixPlan
import Testing

@testable import HelixK3s

@Suite("annotations of hooks, on a host")
struct HookShellTests {
  @Test(
    "a node that has left needs no mark, and an API that fails is no such node", arguments: [0, 1])
  func mark(status: Int) throws {
    let host = try ShellHost()
    try host.program("k3s", "exit \(status)")
    #expect(try host.run(HookMark.all.set("owed", on: ["master-1"])).status == status)
  }

  @Test(
    "after-all waits for a node between its hooks that is not Ready or still cordoned",
    arguments: [
      ("restart True worker-1 ", 0), (" False worker-1 ", 0), ("restart Unknown worker-1 ", 1),
      ("update True worker-1 update", 1),
    ])
  func away(row: String, status: Int) throws {
    let host = try ShellHost()
    try host.program("k3s", "echo '\(row)'; echo ' True worker-2 '")
    #expect(try host.run(.run(script: AfterAllHook.allNodesInService.script)).status == status)
  }
}
