@testable import HelixApp
@testable import HelixLinode
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("the versions of pools and their autoscaler")
struct PoolVersionTests {
  private func cluster(_ strategy: String, adding line: String = "") throws -> K3sCaseCluster {
    try K3sCaseCluster(
      """
      version v1.30.14+k3s1
      runs v1.29.1+k3s2
      upgrade \(strategy)
      endpoint 192.0.2.10
      server master-1 server
      pool burst 1 2
      \(line)
      """)
  }

  @Test(
    "neither is newer than a server that the run does not upgrade",
    arguments: ["ssh", "controller"])
  func followsServers(strategy: String) throws {
    let cluster = try cluster(strategy)
    let plan = try planCluster(cluster, try cluster.observation { _, _ in nil })
    let userData = try #require(PoolPlanCase.creation(in: plan)).userData.displayText
    #expect(userData.contains("/v1.29.1%2Bk3s2/k3s") && !userData.contains("v1.30"))
    #expect(fixtureText(of: plan).contains("cluster-autoscaler:v1.29."))
  }

  @Test("a machine that already has the servers' next version is not downgraded")
  func keepsNewerMachine() throws {
    var cluster = try cluster("ssh")
    cluster.installedVersion = nil
    let created = try planCluster(cluster, try cluster.observation { _, _ in nil })
    let digest = try #require(PoolPlanCase.creation(in: created)).template.digest
    cluster.installedVersion = "v1.29.1+k3s2"
    cluster.machines = [["1", "burst-1", "600", "template=\(digest)"]]
    let plan = try planCluster(cluster, try cluster.observation { _, _ in nil })
    #expect(plan.changes.first { $0.address.kind == LinodePool.kind }?.action == Action.none)
  }

  @Test(
    "an upgrade reports the pools, unless they follow it in the same run",
    arguments: [
      ("ssh", RoleSpec.k3s, false, true), ("ssh", .k3s, true, false),
      ("controller", .k3s, false, false), ("controller", .systemUpgrade, true, true),
    ])
  func reportsPools(strategy: String, role: RoleSpec, hasPools: Bool, reports: Bool) throws {
    let cluster = try cluster(
      strategy, adding: "node burst-1 ready pool=burst provider=linode://101")
    let summary = try warning(
      of: cluster, role, laterRoles: hasPools ? [LinodePoolRole.role.name] : [])
    #expect(summary == (reports ? "this upgrade leaves Linode pools behind: burst" : nil))
  }

  @Test(
    "an upgrade reports a pool without nodes only if it has an autoscaler",
    arguments: [true, false])
  func emptyPool(hasAutoscaler: Bool) throws {
    let summary = try warning(
      of: cluster("ssh"), .k3s, autoscaler: hasAutoscaler ? "binary abc\n" : "")
    #expect((summary != nil) == hasAutoscaler)
  }

  private func warning(
    of cluster: K3sCaseCluster, _ role: RoleSpec, laterRoles: Set<String> = [],
    autoscaler: String = ""
  ) throws -> String? {
    var call = RoleCall(role: role.name, hosts: ["master-1"], location: cluster.placeholderLocation)
    call.laterRoles = laterRoles
    let resource = try PoolsLeftBehind(after: call, in: cluster.inventory)
    let observation = try cluster.observation { _, fact in
      fact == InstalledAutoscaler.presenceFact.request.id ? "\(autoscaler)end\n" : nil
    }
    var facts = FactReader(observation: observation, fingerprints: PlainFingerprints())
    guard case .unchanged(_, let warning)? = try resource?.compare(&facts) else { return nil }
    return warning?.summary
  }

  private func program(_ architecture: String, glibc: Int = 34) -> LocalProgram {
    var program = LocalProgram(path: "/opt/\(architecture)", sha256: architecture)
    (program.architecture, program.glibcMinor) = (architecture, glibc)
    return program
  }

  @Test("uploads the helix-autoscaler that the server can run, and refuses another")
  func compatibleProgram() throws {
    var pool = try PoolPlanCase()
    pool.cluster.pools[0].maximum = 2
    func plan(_ programs: LocalProgram...) throws -> Plan {
      pool.cluster.autoscalers = programs
      return try pool.makePlan(answering: [
        "autoscaler": "machine aarch64\nglibc 2.34\nlacks-libcurl\nend\n"
      ])
    }
    #expect(
      try plan(program("x86_64")).refusals.first?.reason
        == "it is built for x86_64, and the server is aarch64")
    #expect(
      try plan(program("aarch64", glibc: 35)).refusals.first?.reason
        == "it requires glibc 2.35, and the server has 2.34")
    let both = try plan(program("x86_64"), program("aarch64"))
    #expect(both.refusals.isEmpty && fixtureText(of: both).contains("nothing → aarch64"))
    #expect(both.warnings.map(\.summary) == ["master-1 has no libcurl"])
  }
}
