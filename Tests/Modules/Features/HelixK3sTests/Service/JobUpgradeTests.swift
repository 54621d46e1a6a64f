@testable import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the rollback of an upgrade Job")
struct JobUpgradeTests {
  private static let oldVersion = "v1.30.14+k3s2"
  private static let newVersion = "v1.31.14+k3s1"
  private static let binary = "usr/local/bin/k3s"

  private let scenario: RestartScenario
  private let upgrade: JobUpgrade

  init() throws {
    scenario = try RestartScenario(.server)
    try scenario.intercept(
      "k3s", #"[ "$1" != --version ] || { echo 'k3s version \#(Self.oldVersion) (0)'; exit; }"#)
    try scenario.setAPIState(RestartScenario.healthyConditions + RestartScenario.readyPod)
    let state = try K3sHostState.fact.parse(FactAnswer(status: 0, output: "unit k3s active\n"))
    upgrade = JobUpgrade(
      node: scenario.node, state: state, from: K3sVersion(Self.oldVersion), watch: 0)
  }

  private var installsNewVersion: Bool {
    get throws { try scenario.host.read(Self.binary).contains(Self.newVersion) }
  }

  private func prepare(canRollBack: Bool = true) throws {
    let stop = #"echo stopped >>"$ROOT/stops""#
    let result = try scenario.run(upgrade.preparation(stopScript: stop, canRollBack: canRollBack))
    try #require(result.status == 0, "\(result.all)")
  }

  /// Overwrites the binary in place, as a Job does; the API then reports `pod`.
  private func runJob(leaving pod: String) throws {
    let script = """
      text=$(sed 's/\(Self.oldVersion)/\(Self.newVersion)/' /\(Self.binary))
      printf '%s\\n' "$text" >/\(Self.binary)
      """
    _ = try scenario.host.apply(script)
    try scenario.setAPIState(RestartScenario.healthyConditions + pod, afterRestart: 0)
  }

  @Test("keeps the new binary of a healthy node, and the previous one as k3s.prev")
  func keepsUpgrade() throws {
    try prepare()
    try runJob(leaving: RestartScenario.readyPod)
    #expect(try scenario.host.ask(JobUpgrade.fact)?.previousVersion == Self.oldVersion)
    #expect(try scenario.run(upgrade.verification).status == 0)
    #expect(try installsNewVersion)
    #expect(try scenario.host.read("\(Self.binary).prev").contains(Self.oldVersion))
    #expect(try scenario.host.ask(JobUpgrade.fact) == nil)
  }

  @Test("restores the overwritten binary, stops the Job again, and records the version")
  func rollsBack() throws {
    try prepare()
    try runJob(leaving: RestartScenario.evictedPod)
    // A resumed run must not take the new binary for the previous one.
    try prepare()
    #expect(try scenario.run(upgrade.verification).status == 81)
    #expect(try !installsNewVersion)
    #expect(try scenario.host.read("stops") == "stopped\nstopped\n")
    let record = RolledBackChange(try scenario.host.read("var/lib/helix-infra/k3s-taken-back"))
    #expect(record?.version == K3sVersion(Self.newVersion))
  }

  @Test("reports a restart only once k3s has started after the Job has replaced the binary")
  func detectsRestart() throws {
    func hasRestarted(startedIn year: Int) throws -> Bool {
      try scenario.host.program(
        "systemctl", "echo 'ExecMainStartTimestamp=Mon \(year)-01-05 12:00:00 UTC'")
      return try scenario.host.run(script: JobUpgrade.restartCheck).status == 0
    }
    try prepare()
    #expect(try !hasRestarted(startedIn: 2037))
    _ = try scenario.host.apply("touch -d 2020-01-05 /var/lib/helix-infra/k3s-upgrade")
    try runJob(leaving: RestartScenario.readyPod)
    #expect(try !hasRestarted(startedIn: 2020))
    #expect(try hasRestarted(startedIn: 2037))
  }

  @Test("does not roll back the server that converts etcd's data")
  func pointOfNoReturn() throws {
    try prepare(canRollBack: false)
    try runJob(leaving: RestartScenario.evictedPod)
    #expect(try scenario.run(upgrade.verification).status == 84)
    #expect(try installsNewVersion)
    #expect(try scenario.host.read("\(Self.binary).prev").contains(Self.oldVersion))
  }

  @Test("a second preparation does not touch the binary, which a running Job may be writing")
  func preparedTwice() throws {
    let inodes = "stat -c %i \(Self.binary) \(Self.binary).old"
    try prepare()
    let before = try scenario.host.output(of: inodes)
    try prepare()
    #expect(try scenario.host.output(of: inodes) == before)
  }

  @Test(
    "a restart looks for the manifests of a newer k3s only if it installs an older one",
    arguments: [(newVersion, false), ("v1.30.9+k3s1", true)])
  func packagedManifests(version: String, warns: Bool) throws {
    let host = scenario.host
    try host.write("mine", to: "var/lib/rancher/k3s/server/manifests/gateway-api-crd.yaml")
    try host.program(
      "k3s.next",
      try host.read(Self.binary).replacing(Self.oldVersion, with: version))
    let restart = K3sRestart(
      node: scenario.node, service: "k3s", expectedVersion: nil,
      files: [StagedFile(path: K3sPaths.binary, fingerprint: version)], canRollBack: true,
      watchSeconds: 0)
    let result = try scenario.run(restart.instruction)
    #expect(result.status == 0 && result.all.contains("warning: kept") == warns, "\(result.all)")
  }

  @Test("forgets the preparation if no Job has replaced the binary")
  func cancelled() throws {
    try prepare()
    #expect(try scenario.run(upgrade.verification).status == 0)
    #expect(try scenario.host.ask(JobUpgrade.fact) == nil)
    #expect(try scenario.host.read("restarts") == "0 1000\n")
  }
}
