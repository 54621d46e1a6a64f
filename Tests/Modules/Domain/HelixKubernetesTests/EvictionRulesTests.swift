@testable import HelixKubernetes
@testable import ResourceTestSupport
import Testing

@Suite("evictions blocked by a disruption budget")
struct EvictionRulesTests {
  // Each row is kubectl 1.29.4 output for a budget: selector, eviction policy, and current and desired healthy counts.
  // The expected values list the pods that a real API server refused to evict in a dry run.
  @Test(
    "reports the same blocked pods as the eviction API",
    arguments: [
      ("{}\tAlwaysAllow\t1\t2", ["ready"]),
      ("{}\t\t1\t1", ["ready"]),
      ("{}\t\t1\t2", ["ready", "sick"]),
      ("\t\t0\t2", []),
    ] as [(String, [String])])
  func blockedPods(budget: String, expected: [String]) throws {
    let host = try ShellHost()
    let pods = [
      ("going", "True\t2026-12-26T14:59:09Z"), ("ready", "True\t"), ("sick", "False\t"),
    ].map { "pod\tshop\t\($0.0)\tworker-1\tRunning\t\t{\"app\":\"db\"}\t\($0.1)\n" }
    try host.write("row\t0\tshop\tdb\t\(budget)\nend\n", to: "budgets")
    try host.write(pods.joined(), to: "pods")
    try host.program("systemctl", "true")
    try host.program(
      "k3s", #"case "$*" in *' get pods '*) cat "$ROOT/pods" ;; *) cat "$ROOT/budgets" ;; esac"#)
    let budgets = try #require(try host.ask(DisruptionBudgets.fact))
    #expect(budgets.blockingBudgets(on: "worker-1").flatMap(\.pods) == expected)
  }
}
