import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the commands that let a Linode machine join")
struct PoolJoinTests {
  private let host: ShellHost

  init() throws { host = try ShellHost() }

  private func instructions(of name: String) throws -> [Instruction] {
    let steps: [Step] = try PoolPlanCase("pool-image unverified").makePlan().graph.steps
    return try #require(steps.first { $0.id.name == name }).instructions
  }

  @Test("the wait for a Ready node ignores kubectl's stderr", arguments: ["True", "Unknown"])
  func waitIgnoresStderr(ready: String) throws {
    try host.program("k3s", "\(launcherLog)\necho 'Warning: old API' >&2\nprintf \(ready)")
    let result = try host.run(try #require(try instructions(of: "join").first))
    #expect((result.status == 0) == (ready == "True"), "\(result.all)")
  }

  @Test("a failed wait deletes and counts only the machines that have no node")
  func removesUnjoinedMachines() throws {
    var pool = try PoolPlanCase()
    (pool.cluster.pools[0].minimum, pool.cluster.pools[0].maximum) = (3, 3)
    let undo = try #require(try pool.makePlan().graph.steps.first { $0.id.name == "join" }).undo
    guard case .learn(_, let list)? = undo.first, case .feed(let count) = undo[1] else {
      throw Diagnostic("the step has no rollback")
    }
    try host.program(
      "k3s",
      """
      case $* in
      *'node burst-2'* | *burst-3.node-password*) echo found ;;
      *jsonpath*) echo 1 ;;
      *patch*) echo "$*" >>\(host.path("patches")) ;;
      esac
      """)
    let unjoined = try host.output(of: list)
    #expect(unjoined == "unjoined: burst-1 burst-3\n")
    let input = TemplateText(String(unjoined.dropLast()))
    let script = "PATH=$PATH:/usr/local/bin\n\(count.script)"
    let counted = try host.apply([.feed(StdinScript("", script: script, input: input))])
    let patches = host.root.text(of: "patches")
    #expect(patches.ranges(of: #""burst.failed-joins":"2""#).count == 2, "\(counted.all)\(patches)")
    #expect(patches.contains("burst-1 unreached") && patches.contains("burst-3 reached"))
  }

  @Test("the token is created without a proxy, which would apply to a bind-address")
  func tokenWithoutProxy() throws {
    try host.program("k3s", #"echo "$NO_PROXY""#)
    let outputs: [String] = try instructions(of: "size").compactMap { instruction in
      guard case .learn(_, let script) = instruction else { return nil }
      return try host.output(of: script)
    }
    #expect(outputs == ["*\n"])
  }
}
