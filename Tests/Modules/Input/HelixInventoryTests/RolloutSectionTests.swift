import Foundation
import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("the rollout section of cluster.yaml")
struct RolloutSectionTests {
  private static let hooks = """
    before: [{ run: ./drain, hosts: s1, timeout: 2m }, { run: sync, on: node }], \
    after: ./add, before-all: ./start, after-all: ./finish
    """

  /// Reads an inventory whose cluster.yaml has the given text from line 3 on.
  private func read(_ sections: String) throws(Diagnostics) -> Inventory {
    try InventoryReader.read(
      folder: "inventory",
      reader: MemoryReader(files: [
        "inventory/hosts.yaml": "all: { hosts: { s1: } }\n",
        "inventory/cluster.yaml": """
        cluster: home
        k3s: { version: v1.31.12+k3s1, servers: all, token: { secret: k3s-token } }
        \(sections)
        """,
      ]))
  }

  private func errors(_ sections: String) -> [Diagnostic] {
    do {
      _ = try read(sections)
      return []
    } catch {
      return error.all
    }
  }

  @Test(
    "concurrency is a number, or a percentage that is rounded down to at least one agent",
    arguments: [("3", 3), ("25%", 4), ("1%", 1), ("'100%'", 19)])
  func concurrency(text: String, count: Int) throws {
    let rollout = try read("rollout: { concurrency: \(text) }").cluster?.rollout
    #expect(rollout?.concurrency?.resolved(among: 19) == count)
  }

  @Test(
    "rejects any other concurrency",
    arguments: ["0", "-1", "1001", "0%", "101%", "2.5%", "+5%", "all"])
  func invalidConcurrency(text: String) {
    let expected = "an integer from 1 to 1000 or a percentage from 1% to 100%"
    let summaries = errors("rollout: { concurrency: \(text) }").map(\.summary)
    #expect(summaries == ["concurrency must be \(expected), but is \"\(text)\""])
  }

  @Test("parses the watch period and every type of hook")
  func parsesHooks() throws {
    let inventory = try read("rollout: { watch: 5s, hooks: { \(Self.hooks) } }")
    let rollout = try #require(inventory.cluster?.rollout)
    var drain = HookCommand("./drain")
    drain.hosts = [HostName("s1")]
    drain.timeout = 120
    var sync = HookCommand("sync")
    sync.place = .node
    #expect(inventory.warnings.isEmpty)
    #expect(rollout.watchSeconds == 5)
    #expect(rollout.before == [drain, sync])
    #expect(rollout.after == [HookCommand("./add")])
    #expect(rollout.beforeAll == [HookCommand("./start")])
    #expect(rollout.afterAll == [HookCommand("./finish")])
  }

  @Test("accepts rollout.watch without hooks")
  func watchAlone() throws {
    #expect(try read("rollout: { watch: 5s }").cluster?.rollout.watchSeconds == 5)
  }

  @Test("rollout.watch can be zero only if rollout.checks is empty")
  func noWatch() throws {
    for zero in ["0s", "0"] {
      #expect(try read("rollout: { watch: \(zero) }").cluster?.rollout.watchSeconds == 0)
    }
    #expect(
      errors("rollout: { watch: 0s, checks: a }").plainText.contains("checks would never run"))
  }

  @Test(
    "reports an invalid hook once",
    arguments: [
      "before: { run: ./drain, hosts: s2 }", "after: { run: ./add, hosts: 'all:!s1' }",
      "before-all: [kubectl, -n, shop]", "after-all: { run: ./finish, on: node }",
      "before: { hosts: s1 }",
    ])
  func hookChecks(hook: String) {
    #expect(errors("rollout: { hooks: { \(hook) } }").count == 1)
  }

  @Test("parses rollout.checks as one command or a list, with a default timeout of 10 s")
  func checks() throws {
    let one = try #require(read("rollout: { checks: ./probe }").cluster?.rollout)
    #expect(one.checks.map(\.script) == ["./probe"] && !one.hasHooks)
    let list = try #require(
      read("rollout: { checks: [a, { run: b }, { run: c, hosts: s1, timeout: 1m }] }")
        .cluster?.rollout.checks)
    #expect(list.map(\.script) == ["a", "b", "c"])
    #expect(list.map(\.timeout) == [10, 10, 60])
    #expect(list.map(\.hosts) == [nil, nil, [HostName("s1")]])
  }

  @Test(
    "reports an invalid rollout.checks entry at its source location",
    arguments: [
      ("checks: [curl, -f]", "3:27"), ("checks: { run: a, hosts: 'all:!s1' }", "3:37"),
      ("watch: 0s, checks: a", "3:31"), ("checks: { run: a, timeout: 0s }", "3:39"),
      ("checks: { run: a, on: here }", "3:30"),
    ])
  func badChecks(section: String, position: String) {
    let found = errors("rollout: { \(section) }")
    #expect(found.count == 1)
    #expect(found.plainText.hasPrefix("inventory/cluster.yaml:\(position): "), "\(found.plainText)")
  }

  @Test("rejects a hook under 'rollout' instead of 'rollout.hooks'")
  func flatHook() {
    #expect(errors("rollout: { after: ./add }").count == 1)
  }
}
