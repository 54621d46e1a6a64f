import HelixCluster
import HelixModel
import HelixPlan
@testable import HelixPreflight
@testable import ResourceTestSupport
import Testing

@Suite("the eviction threshold in disk checks")
struct EvictionThresholdTests {
  /// Returns a plan for one server with 2 GiB free on a disk of 64 GiB.
  private func plan(_ profile: String, _ lines: String = "") throws -> Plan {
    var scenario = try K3sScenario("server master-1 \(profile)", lines)
    let others = try K3sScenario.profile(profile, "k3s-machine").split(separator: "\n")
      .filter { !$0.hasPrefix("free-data") }.joined(separator: "\n")
    scenario.answers["master-1/k3s-machine"] =
      "\(others)\nsize-data \(64 << 20)\nfree-data \(2 << 20)\n"
    return try scenario.plan()
  }

  private func mentionsThreshold(_ diagnostics: [Diagnostic]) -> Bool {
    diagnostics.contains { $0.reason?.contains("eviction threshold") == true }
  }

  @Test(
    "an installation requires free space above the configured eviction threshold",
    arguments: [
      ("max-pods=50", true), ("eviction-hard=nodefs.available<1%", false),
      ("eviction-hard=imagefs.available<1.5Gi", true),
      ("eviction-hard=nodefs.available<500Mi", false),
      ("eviction-hard=nodefs.available<100%", false),
      ("eviction-hard=memory.available<4Gi", false), ("config=/etc/kubelet.yaml", false),
    ])
  func install(argument: String, isRefused: Bool) throws {
    let refusals = try plan("fresh", "config kubelet-arg [\(argument)]").refusals
    #expect(mentionsThreshold(refusals) == isRefused)
  }

  @Test("warns about low disk space on a running node and refuses to upgrade the node")
  func runningNode() throws {
    let running = try plan("server")
    #expect(mentionsThreshold(running.warnings) && !mentionsThreshold(running.refusals))
    let upgrade = try plan("server", "runs v1.29.1+k3s2\nversion v1.29.15+k3s1")
    #expect(mentionsThreshold(upgrade.refusals))
  }

  @Test(
    "refuses a multi-node upgrade only if it would push free space below the threshold",
    arguments: [("5%", false), ("1900Mi", true)])
  func refusesUpgradeCrossingThreshold(threshold: String, isRefused: Bool) throws {
    let lines = """
      agent worker-1 agent
      runs v1.29.1+k3s2
      version v1.29.15+k3s1
      config kubelet-arg [eviction-hard=imagefs.available<\(threshold)]
      """
    let upgrade = try plan("server", lines)
    #expect(mentionsThreshold(upgrade.refusals) == isRefused)
    #expect(isRefused || mentionsThreshold(upgrade.warnings))
  }

  @Test(
    "ignores the default threshold if the user has a kubelet drop-in",
    arguments: [("00-k3s-defaults", 50), ("50-eviction", 0)])
  func dropIn(name: String, threshold: Int) throws {
    let host = try ShellHost()
    try host.program("systemctl", "true")
    try host.program("df", "echo Filesystem; echo a 1000 1 1 1% /; echo a 1000 1 1 1% /")
    try host.write(
      "evictionHard: {}\n", to: "var/lib/rancher/k3s/agent/etc/kubelet.conf.d/\(name).conf")
    let data = try host.ask(MachineFacts.fact).data
    #expect(EvictionThreshold(K3sSettings()).kibibytes(on: data) == threshold)
  }
}
