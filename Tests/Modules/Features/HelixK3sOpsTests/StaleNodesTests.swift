import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the Nodes that a restore deletes")
struct StaleNodesTests {
  private static let etcd = "var/lib/rancher/k3s/server/db/etcd"
  private let host: ShellHost

  /// The stubs keep a clock, in which a request to k3s takes no time.
  init() throws {
    host = try ShellHost.withSystemd()
    try host.write("", to: "\(Self.etcd)/helix-restored")
    try host.write("0\n", to: "now")
    try host.stub("date", #"cat "$ROOT/now""#)
    try host.stub("sleep", #"echo $(($(cat "$ROOT/now") + $1)) >"$ROOT/now""#)
  }

  /// Runs the step; `branches` answer kubectl calls, and may read the time from `$now`.
  private func deleteNodes(_ branches: String) throws -> ProcessResult {
    try host.program("k3s", "now=$(cat \"$ROOT/now\")\ncase $* in\n\(branches)\nesac")
    let scenario = try K3sScenario(
      "server master-1 fresh", "server master-2 fresh", "restore backups/a-1 0123")
    return try host.apply(scenario.plan().requireStep("cluster/restore#forget").instructions)
  }

  private var deletedNodes: [Substring] {
    get throws { try host.calls.compactMap { $0.firstMatch(of: /delete node (.*?) --/)?.1 } }
  }

  private var isComplete: Bool { get throws { try host.files(below: [Self.etcd]).isEmpty } }

  @Test(
    "waits for minutes until k3s has its leases and removes its finalizers",
    arguments: [(200, true), (100_000, false)])
  func finalizers(seconds: Int, completes: Bool) throws {
    let result = try deleteNodes(
      """
      *machineID*) echo master-2 another-machine ;;
      *'get nodes '*) printf '%s Unknown\\n' master-2 retired ;;
      *finalizers*) [ "$now" -ge \(seconds) ] || echo '["wrangler.cattle.io/managed-etcd-controller"]' ;;
      """)
    #expect((result.status == 0) == completes, "\(result.all)")
    #expect(try deletedNodes == ["master-2 retired"] && isComplete == completes)
    #expect(try host.calls.contains { $0.contains("delete secret master-2.node-password.k3s") })
    #expect(try host.calls.contains { $0.contains("finalizers") })
  }

  @Test("keeps a node that renews its lease, and deletes one that becomes unreachable late")
  func undeclaredNodes() throws {
    let result = try deleteNodes(
      """
      *'get leases '*) printf 'running %s\\nretired 0\\n' "$now" ;;
      *Ready*) echo running True; if [ "$now" -lt 90 ]; then echo retired True; else echo retired Unknown; fi ;;
      """)
    #expect(result.status == 0, "\(result.all)")
    #expect(try deletedNodes == ["retired"] && host.read("now") == "90\n")
  }

  @Test("does not complete if the nodes cannot be listed", arguments: ["*machineID*", "*Ready*"])
  func unreadableNodes(request: String) throws {
    #expect(try deleteNodes("\(request)) exit 1 ;;").status != 0)
    #expect(try !isComplete)
  }
}
