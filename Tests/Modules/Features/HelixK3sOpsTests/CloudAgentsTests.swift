import HelixCluster
import HelixK3sOps
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("pool and elastic machines in a restore")
struct CloudAgentsTests {
  private static let restore = "server master-1 server\nrestore backups/a-1766200000 0123"
  private static let recovery = """
    server master-1 stopped-server
    server master-2 silent
    server master-3 silent
    lost master-2 master-3
    """
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    try host.program("systemctl", "true")
    try host.program("sleep", #"rm "$ROOT/starting""#)
    try host.program(
      "k3s",
      """
      [ ! -e "$ROOT/starting" ] || { echo 'connection refused' >&2; exit 1; }
      case $* in
      *'get nodes -l !helix.infra/pool '*) printf '%s Unknown\\n' elastic-1 retired ;;
      *'get nodes -l !helix.infra/elastic '*) printf '%s Unknown\\n' burst-1 retired ;;
      *'get nodes '*) printf '%s Unknown\\n' burst-1 elastic-1 retired ;;
      *'get deployment '*) [ -e "$ROOT/absent" ] || echo "deployment.apps/$7" ;;
      *'scale deployment '*) [ ! -e "$ROOT/absent" ] ;;
      *'delete node '* | *finalizers*) ;;
      *) exit 1 ;;
      esac
      """)
  }

  /// Adds the failover target `spare`, which has an elastic group, to the inventory of an operation.
  private struct WithElasticTarget: ClusterOperation {
    let operation: any ClusterOperation

    func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
      -> [any Resource]
    {
      let text = { (value: String) in Located(value, at: spec.name.location) }
      var target = AWSSpec.Target(
        name: text("spare"), region: text("eu-central-1"), instanceType: text("t3.large"),
        servers: 1, agents: 0)
      target.autoscale = 0...3
      var inventory = inventory
      inventory.aws = AWSSpec(targets: [target])
      return try operation.resources(for: spec, in: inventory)
    }
  }

  /// Plans as `--auto-approve` does; without `volume`, the API does not list the volumes.
  private func plan(_ lines: String..., volume: ListedVolume? = nil) throws -> Plan {
    var cluster = try K3sCaseCluster(lines.joined(separator: "\n"))
    cluster.operation = cluster.operation.map(WithElasticTarget.init)
    let observation = try cluster.observation { _, fact in
      switch fact {
      case "k3s-volumes": volume.map { ListedVolume.answer([$0]) } ?? ""
      case "k3s-etcd-revision": "revision 7\n"
      default: nil
      }
    }
    return try planCluster(cluster, observation, isUnattended: true)
  }

  private func stops(in plan: Plan) throws -> [Instruction] {
    try plan.requireStep("cluster/restore#start").instructions
      .filter { $0.script?.contains("--replicas=0") == true }
  }

  @Test(
    "stops the autoscaler only for a volume outside the inventory that is newer than the snapshot",
    arguments: [
      ("0 5", "burst-1", 2026, true), ("0 5", "burst-1", 2025, false),
      ("0 5", "master-1", 2026, false), ("2 2", "burst-1", 2026, false),
    ])
  func newerVolume(limits: String, node: String, year: Int, isStopped: Bool) throws {
    let volume = ListedVolume("shop/db", on: node, [.created: "\(year)-01-01T00:00:00Z"])
    let plan = try plan(Self.restore, "pool burst \(limits)", volume: volume)
    #expect(try stops(in: plan).isEmpty != isStopped)
    #expect(plan.warnings.contains { $0.summary.contains("stays stopped") } == isStopped)
  }

  @Test(
    "stops the site's autoscaler if the volumes are unknown",
    arguments: [restore, recovery],
    [("", "cluster-autoscaler"), ("place spare", "cluster-autoscaler-aws")])
  func unknownVolumes(operation: String, site: (line: String, autoscaler: String)) throws {
    let plan = try plan(operation, "pool burst 0 5", site.line)
    let disruptions = plan.pendingChanges.compactMap(\.disruption)
    #expect(disruptions.contains { $0.hasSuffix("stops \(site.autoscaler)") })
    let result = try host.apply(stops(in: plan))
    #expect(result.status == 0, "\(result.all)")
    #expect(try host.calls.last?.hasSuffix("deployment \(site.autoscaler) --replicas=0") == true)
    #expect(result.output.hasSuffix("deployment \(site.autoscaler) --replicas=1\n"))
  }

  @Test("the server stops the autoscaler even if the run ends while k3s starts")
  func killedRun() throws {
    let start = try plan(Self.restore, "pool burst 0 5").requireStep("cluster/restore#start")
    let beforeWait = start.instructions.prefix { if case .wait = $0 { false } else { true } }
    try host.write("", to: "starting")
    #expect(try host.apply(Array(beforeWait)).status == 0)
    #expect(try host.calls.last?.hasSuffix("--replicas=0") == true)
  }

  @Test(
    "accepts a snapshot without the autoscaler, but fails if the API cannot be read",
    arguments: [("absent", true), ("starting", false)])
  func missingDeployment(state: String, succeeds: Bool) throws {
    let stop = try #require(try stops(in: plan(Self.restore, "pool burst 0 5")).last)
    try host.write("", to: state)
    let result = try host.apply([stop])
    #expect((result.status == 0) == succeeds && result.output.isEmpty, "\(result.all)")
  }

  @Test(
    "keeps the unreachable Nodes of the site's own pools or elastic group",
    arguments: [restore, recovery], [("", "elastic-1"), ("place spare", "burst-1")])
  func unreachableNodes(operation: String, site: (line: String, foreignNode: String)) throws {
    let step = try plan(operation, "pool burst 2 2", site.line)
      .requireStep("cluster/restore#forget")
    let result = try host.apply(step.instructions)
    #expect(result.status == 0, "\(result.all)")
    let deleted = try host.calls.compactMap { $0.firstMatch(of: /delete node (.*?) --/)?.1 }
    #expect(deleted.map(String.init) == ["\(site.foreignNode) retired"])
  }
}
