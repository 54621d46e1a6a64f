import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("a Node whose host has a new address")
struct NodeAddressUpdateTests {
  private static let old = "192.0.2.77"

  private func updates(in step: Step) -> [Instruction] {
    step.instructions.filter { $0.script?.contains("--subresource=status") == true }
  }

  private func restoreStart() throws -> Step {
    try K3sScenario("server master-1 fresh", "restore backups/a-1 0123").plan()
      .requireStep("cluster/restore#start")
  }

  /// Returns a server whose API fails the first read and the first patch, as between two exits of k3s.
  private func server(withNode addresses: String) throws -> ShellHost {
    let host = try ShellHost.withSystemd()
    try host.stub("sleep", "true")
    try host.program(
      "k3s",
      """
      [ -e "$ROOT/$3" ] || { touch "$ROOT/$3"; echo 'connection refused' >&2; exit 1; }
      case $3 in
      get) printf '\(addresses)' ;;
      patch) for patch; do :; done; echo "$patch" ;;
      esac
      """)
    return host
  }

  @Test("a restore replaces the snapshot's address despite exits of k3s, and starts k3s again")
  func restore() throws {
    let host = try server(withNode: #"InternalIP \#(Self.old)\nInternalIP fd00::7\nHostname a\n"#)
    let result = try host.apply(updates(in: restoreStart()))
    #expect(
      result.output == """
        {"metadata":{"annotations":{"k3s.io/internal-ip":"192.0.2.11"}},"status":{"addresses":[\
        {"type":"InternalIP","address":"192.0.2.11"},{"type":"Hostname","address":"a"}]}}

        """, "\(result.all)")
    #expect(try host.calls.suffix(2) == ["stop k3s.service", "--no-block start k3s.service"])
  }

  @Test(
    "a restore changes nothing if the Node is absent or has the host's address",
    arguments: ["", #"InternalIP 192.0.2.11\nExternalIP 203.0.113.3\n"#])
  func unchanged(addresses: String) throws {
    let host = try server(withNode: addresses)
    #expect(try host.apply(updates(in: restoreStart())).status == 0)
    #expect(try host.calls.map { $0.contains(" get node ") } == [true, true])
  }

  @Test(
    "a server updates an agent's Node before the restart, unless another cloud controller may own it",
    arguments: [
      (old, "", true), ("192.0.2.21", "", false),
      (old, "server-config disable-cloud-controller true", false),
    ])
  func agent(address: String, settings: String, isUpdated: Bool) throws {
    var scenario = try K3sScenario(
      "server master-1 server", "agent worker-1 agent at=192.0.2.21 also=192.0.2.21",
      "node worker-1 ready ip=\(address)", "host-config worker-1 node-ip 192.0.2.21", settings)
    try scenario.setConfig(of: "worker-1", adding: "node-ip: \(Self.old)")
    try scenario.setConfig(
      of: "master-1", adding: settings.isEmpty ? "" : "disable-cloud-controller: true")
    let plan = try scenario.plan()
    _ = try plan.requireStep("worker-1/k3s-service#restart")
    let update = plan.graph.steps.first { !updates(in: $0).isEmpty }
    #expect(update?.host == (isUpdated ? "master-1" : nil))
    guard let update else { return }
    #expect(try plan.runs("worker-1/k3s-service#restart", after: "\(update.id)"))
  }

  @Test("an only server updates its own Node when it starts", arguments: [1, 3])
  func stoppedServers(count: Int) throws {
    let names = (1...count).map { "master-\($0)" }
    var scenario = try K3sScenario(
      names.map { "server \($0) stopped-server" }.joined(separator: "\n"))
    for name in names { try scenario.setConfig(of: name) }
    let start = try scenario.plan().requireStep("master-1/k3s-service#start")
    #expect(updates(in: start).count == (count == 1 ? 1 : 0))
  }
}
