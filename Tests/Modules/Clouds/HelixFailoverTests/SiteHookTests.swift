@testable import HelixClusterRecord
@testable import HelixFailover
import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the hook of a failover target")
struct SiteHookTests {
  private func failHook(at site: SiteName, in simulation: MoveSimulation) async {
    await simulation.disableFaults(failing: "run the hook at \(site)")
    await #expect(throws: MoveSimulation.Refusal.self) { try await simulation.move(to: site) }
    await simulation.disableFaults()
  }

  private func count(_ step: String, in simulation: MoveSimulation) async -> Int {
    let trace = await simulation.trace
    return trace.count { $0.contains(step) }
  }

  @Test("keeps the scheduler disabled until the hook succeeds", arguments: [true, false])
  func resumes(restoresVolumes: Bool) async throws {
    let simulation = MoveSimulation(seed: 1, restoresVolumes: restoresVolumes, hasHook: true)
    await failHook(at: "a", in: simulation)
    #expect(await simulation.sites["a"]?.volumes.isSchedulerDisabled == true)
    for _ in 1...2 { try await simulation.move(to: "a") }
    #expect(await count("run the hook at a", in: simulation) == 2)
    #expect(await simulation.problems == [])
  }

  @Test("a failback after failed hooks keeps the primary site's data", arguments: [true, false])
  func cancelsFailover(restoresVolumes: Bool) async throws {
    let simulation = MoveSimulation(seed: 1, restoresVolumes: restoresVolumes, hasHook: true)
    await failHook(at: "a", in: simulation)
    await failHook(at: "b", in: simulation)
    let record = try #require(await simulation.record)
    #expect(record.unfinishedHookError.remedy?.text.hasSuffix("failover back b") == true)
    try await simulation.move(to: .home)
    #expect(await count("to home from ownData", in: simulation) == 1)
    #expect(await count("run the hook at home", in: simulation) == 0)
    #expect(await simulation.servingSites == [SiteName.home])
    #expect(await simulation.problems == [])
  }

  @Test("a target resumes with its own data after the hook has failed in a failback")
  func cancelsFailback() async throws {
    let simulation = MoveSimulation(seed: 1, hasHook: true)
    await simulation.disableFaults()
    try await simulation.move(to: "a")
    await failHook(at: .home, in: simulation)
    try await simulation.move(to: "a")
    #expect(await count("to a from ownData", in: simulation) == 1)
    #expect(await simulation.problems == [])
  }

  @Test("the former target's hook reverts its changes in a move between targets")
  func selectsHooks() {
    let targets = ["a", "b", "plain"].map { (name: String) -> AWSSpec.Target in
      var target = VolumeCluster.target(nil)
      target.name = Located(name, at: target.name.location)
      if name != "plain" { target.hook = Located("./\(name)", at: target.name.location) }
      return target
    }
    func runs(_ index: Int, from source: SiteName, to destination: SiteName) -> [String] {
      SiteHook.all(of: targets[index], from: source, to: destination, among: targets).map {
        "\($0.command) \($0.site)"
      }
    }
    #expect(runs(0, from: .home, to: "a") == ["./a a"])
    #expect(runs(0, from: "a", to: .home) == ["./a home"])
    #expect(runs(1, from: "a", to: "b") == ["./a home", "./b b"])
    #expect(runs(2, from: "a", to: "plain") == ["./a home"])
    #expect(runs(2, from: .home, to: "plain") == [])
  }

  @Test("passes the site, its API address and the kubeconfig to the hook")
  func environment() throws {
    let inventory = try K3sCaseCluster("endpoint 192.0.2.10\nserver master-1 server").inventory
    let cluster = try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: [])
    let hook = SiteHook(
      command: "printenv KUBECONFIG HELIX_SITE HELIX_API_HOST HELIX_API_PORT HELIX_DRILL",
      target: "a", site: .home)
    let command = LocalCommand(
      type: "hook", title: "hook", command: hook.command,
      variables: hook.variables(cluster, isDrill: false), timeout: 1)
    let script = try #require(command.phase(kubeconfig: "/it's $a").instructions.first?.script)
    #expect(
      try TestSupport.run(script: script).output == "/it's $a\nhome\n192.0.2.10\n6443\nfalse\n")
  }

  @Test("marks only newly restored data, and keeps the mark after k3s has started")
  func mark() throws {
    let etcd = "/var/lib/rancher/k3s/server/db/etcd"
    let host = try ShellHost.withSystemd()
    let set = try #require(HookMark.setPhase(on: "master-1").instructions.first?.script)
    let remove = try #require(HookMark.removalPhase(on: "master-1").instructions.first?.script)
    let events: [(String, Bool)] = [
      ("mkdir -p \(etcd)", false), ("touch \(etcd)/helix-restored", true),
      ("rm \(etcd)/helix-restored", true), (remove, false),
    ]
    for (script, isPending) in events {
      try host.output(of: script)
      try host.output(of: set)
      #expect(try host.ask(HookMark.fact) == isPending, "\(script)")
    }
  }
}
