@testable import HelixClusterRecord
@testable import HelixFailover
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("the external upgrade strategy")
struct ExternalStrategyTests {
  private let old = "v1.28.5+k3s1"
  private let running = "v1.29.1+k3s2"
  private let new = "v1.30.3+k3s1"

  private func oneServer(_ lines: String...) throws -> K3sScenario {
    try K3sScenario(
      "upgrade external", "version \(old)", "runs \(running)", "endpoint 192.0.2.10",
      "config kubelet-arg [image-gc-high-threshold=55]",
      "server-config disable [traefik,servicelb]", "server-config secrets-encryption true",
      "server master-1 server", lines.joined(separator: "\n"))
  }

  private func threeServers(_ lines: String...) throws -> K3sScenario {
    try oneServer("server master-2 server", "server master-3 server", lines.joined(separator: "\n"))
  }

  /// Returns the host and version of every release file that a plan installs.
  private func installs(_ scenario: K3sScenario) throws -> [String] {
    let plan = try scenario.plan()
    #expect(plan.refusals.isEmpty, "\(plan.refusals)")
    var found: [String] = []
    for step in plan.graph.steps {
      for case .install(let file) in step.instructions {
        found.append("\(step.host?.rawValue ?? "") \(file.artifact.release)")
      }
    }
    return found.sorted()
  }

  @Test("keeps every binary, needs no checksum, and warns once if k3s.version differs")
  func keepsBinaries() throws {
    for declared in [old, running, new] {
      let scenario = try threeServers("agent worker-1 agent", "version \(declared)")
      let plan = try scenario.plan()
      #expect(plan.changedAddresses == [])
      let warnings = plan.warnings.filter { $0.summary.hasPrefix("k3s.version is") }
      #expect(warnings.count == (declared == running ? 0 : 1))
      let desired = try scenario.cluster.desired(hosts: scenario.cluster.hosts.map(\.name))
      let observation = try scenario.cluster.observation { _, _ in nil }
      #expect(desired.artifacts(observation, fingerprints: PlainFingerprints()).isEmpty)
    }
  }

  @Test("joins a node with the oldest server's version during an upgrade")
  func joins() throws {
    var scenario = try threeServers("agent worker-1 fresh", "node master-1 ready voter runs=\(new)")
    scenario.answers["master-1/k3s-binary"] = "sha256 other\nversion \(new)\n"
    #expect(try installs(scenario) == ["worker-1 \(running)"])
  }

  @Test("installs k3s.version in a new cluster")
  func newCluster() throws {
    let scenario = try K3sScenario("upgrade external", "version \(new)", "server master-1 fresh")
    #expect(try installs(scenario) == ["master-1 \(new)"])
  }

  @Test("installs a missing binary without a downgrade, and keeps an unrecognized one")
  func missingBinary() throws {
    var scenario = try threeServers("agent worker-1 agent")
    scenario.answers["worker-1/k3s-binary"] = "sha256 partial\n"
    #expect(try installs(scenario) == [])
    scenario.answers["worker-1/k3s-binary"] = "absent\n"
    #expect(try installs(scenario) == ["worker-1 \(running)"])
    scenario.cluster.nodes.append(("worker-1", ["ready", "runs=\(new)"]))
    #expect(try installs(scenario) == ["worker-1 \(new)"])
  }

  @Test("does not restart k3s because another tool has replaced its binary")
  func replacedBinary() throws {
    var scenario = try threeServers()
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state") + "newer /usr/local/bin/k3s\n"
    #expect(try scenario.plan().restartedHosts == [])
  }

  @Test("warns if a restart for a setting would start a replaced binary")
  func restartWithReplacedBinary() throws {
    var scenario = try threeServers("config debug true")
    scenario.answers["master-2/k3s-binary"] = "sha256 other\nversion \(new)\n"
    #expect(
      try scenario.plan().warnings.map(\.summary).filter { $0.contains("also changes") } == [
        "the restart of master-2 also changes k3s from \(running) to \(new)"
      ])
  }

  @Test("gives each node the image archives of its own version")
  func images() throws {
    var scenario = try oneServer(
      "images", "agent worker-1 agent", "node worker-1 ready runs=\(old)")
    scenario.answers = [
      "worker-1/k3s-binary": "sha256 other\nversion \(old)\n", "master-1/k3s-images": "end\n",
      "worker-1/k3s-images": "end\n",
    ]
    #expect(try installs(scenario) == ["master-1 \(running)", "worker-1 \(old)"])
  }

  @Test("keeps pool machines at a switch of strategy, and omits the version from their digest")
  func pools() throws {
    func plan(_ lines: String...) throws -> Plan {
      try K3sScenario(
        "upgrade external", "endpoint 192.0.2.10", "server master-1 server", "pool burst 1 1",
        lines.joined(separator: "\n")
      ).plan()
    }
    let node = "node burst-1 ready pool=burst provider=linode://101"
    #expect(
      try !plan("machine 101 burst-1 600", node).changedAddresses.contains("linode/pool:burst"))
    var digests: Set<Substring> = []
    for version in [running, new] {
      let steps = "\(try plan("runs \(version)").graph.steps.flatMap(\.instructions))"
      #expect(steps.contains("sha256-of-\(version)"))
      let digest = steps.firstMatch(of: /digest: "([0-9a-f]+)/)?.1
      digests.insert(try #require(digest))
    }
    #expect(digests.count == 1)
  }

  @Test("a failback installs k3s.version, but does not downgrade a server")
  func failback() throws {
    var scenario = try oneServer()
    scenario.cluster.operation = InstallFirstServer()
    #expect(try installs(scenario) == [])
    scenario.cluster.version = new
    #expect(try installs(scenario) == ["master-1 \(new)"])
  }

  @Test(
    "a failover without S3 keys only warns if the token is already verified",
    arguments: [true, false])
  func withoutKeys(isTokenVerified: Bool) throws {
    var scenario = try K3sScenario("upgrade external", "server master-1 fresh")
    scenario.cluster.operation = VerifySnapshot(
      snapshot: ClusterRecord.Snapshot(name: "daily", folder: "", saved: 0, from: "home"),
      isTokenVerified: isTokenVerified)
    let plan = try scenario.plan()
    let warns = plan.warnings.contains { $0.summary.hasSuffix("to check its k3s version") }
    #expect(plan.refusals.isEmpty == isTokenVerified, "\(plan.refusals)")
    #expect(warns == isTokenVerified)
  }

  @Test("an upgrade over SSH warns about foreign UpgradePlans")
  func overSSH() throws {
    var scenario = try threeServers("upgrade ssh", "version v1.29.2+k3s1")
    scenario.answers["master-1/k3s-deprecated"] = "upgrade-plan flux/k3s rancher/k3s-upgrade \n"
    #expect(try scenario.plan().warnings.contains { $0.summary.hasSuffix("upgrade k3s: flux/k3s") })
  }
}
