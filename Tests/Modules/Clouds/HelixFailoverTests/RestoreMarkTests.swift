import HelixPlan
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the mark of a pending volume restore")
struct RestoreMarkTests {
  private static let etcd = "/var/lib/rancher/k3s/server/db/etcd"

  @Test(
    "a volume restore becomes pending once the server's original etcd data is gone",
    arguments: [
      (":", ":", RestoreMark.intended), (":", "mv \(etcd) \(etcd)-old; mkdir \(etcd)", .unpaused),
      ("rm -r \(etcd)", ":", .unpaused), ("touch \(etcd)/helix-restored", ":", .unpaused),
    ])
  func intended(before: String, after: String, expected: RestoreMark) throws {
    let host = try ShellHost.withSystemd()
    #expect(try host.ask(RestoreMark.fact) == nil)
    let mark = try #require(RestoreMark.updateInstruction(.intended).script)
    for script in ["mkdir -p \(Self.etcd)", before, mark, after] {
      try host.output(of: script)
    }
    #expect(try host.ask(RestoreMark.fact) == expected)
  }
}
