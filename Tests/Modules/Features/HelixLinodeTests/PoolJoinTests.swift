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
