@testable import HelixCluster
import HelixK3s
@testable import HelixLinode
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("labels in the k3s config")
struct NodeLabelTests {
  @Test(
    "splits legacy comma-separated labels without a restart",
    arguments: ["node-label:\n  - rack=a1,disk=ssd", "node-label: rack=a1,disk=ssd"])
  func splitsLegacyLabels(written: String) throws {
    var scenario = try K3sScenario(
      "server master-1 server", "agent worker-1 agent", "config node-label rack=a1,disk=ssd")
    let hosts: [HostName] = ["master-1", "worker-1"]
    for host in hosts { try scenario.setConfig(of: host.rawValue, adding: written) }
    let plan = try scenario.plan()
    #expect(plan.restartedHosts == [])
    for host in hosts {
      #expect(plan.warnings.contains { $0.remedy?.text.hasSuffix("node restart \(host)") == true })
      #expect(
        try scenario.writtenConfig(on: host)?["node-label"]?.texts == ["rack=a1", "disk=ssd"])
      let text = try #require(try scenario.writtenContent(K3sPaths.config, on: host))
      try scenario.setConfigFile(of: host.rawValue, to: text)
      #expect(try scenario.writtenContent(K3sPaths.config, on: host) == nil)
    }
  }

  @Test("warns about comma-separated labels written by another tool")
  func warnsAboutAdoptedLabels() throws {
    var scenario = try K3sScenario("server master-1 server")
    try scenario.adopt("master-1", K3sInstallation(command: "server --node-label a=1,b=2"))
    let plan = try scenario.plan()
    #expect(
      plan.restartedHosts == [] && plan.warnings.contains { $0.summary.hasSuffix("has a comma") })
  }

  @Test("splits per-host labels and taints at commas, and sets role labels only via the API")
  func setsRoleLabelThroughAPI() throws {
    let scenario = try K3sScenario(
      "server master-1 fresh", "config node-label gpu",
      "host-config master-1 node-label+ node-role.kubernetes.io/worker=true,zone=a",
      "host-config master-1 node-taint a:NoSchedule,b:NoSchedule")
    let config = try scenario.writtenConfig(on: "master-1")
    #expect(config?["node-label"]?.texts == ["gpu", "zone=a"])
    #expect(config?["node-taint"]?.texts == ["a:NoSchedule", "b:NoSchedule"])
    let mark = try scenario.plan().graph.steps.first { $0.id.name == "mark" }
    let script = try #require(mark?.instructions.first?.script)
    #expect(script.contains("gpu=,node-role.kubernetes.io/worker=true,zone=a"))
  }

  private func poolTemplate(_ setting: String) throws -> PoolTemplate {
    let cluster = try K3sCaseCluster("server master-1 server\npool burst 1 1\n\(setting)")
    let desired = try cluster.desired(hosts: ["master-1"])
    var observation = try cluster.observation { _, _ in nil }
    for artifact in desired.artifacts(observation, fingerprints: PlainFingerprints()) {
      observation.checksums[artifact] = "sha256-of-\(artifact.release)"
    }
    var facts = FactReader(observation: observation, fingerprints: PlainFingerprints())
    let pools = desired.stages.flatMap(\.items).flatMap(\.resources).compactMap {
      $0 as? LinodePool
    }
    return try #require(pools.first).template(&facts)
  }

  @Test("splits comma-separated labels of pool machines without changing the template digest")
  func splitsPoolLabels() throws {
    let split = try poolTemplate("config node-label rack=a1,disk=ssd")
    #expect(split.script.settings.words(of: "node-label").starts(with: ["rack=a1", "disk=ssd"]))
    // The digest must use the unsplit label, to match the digests of earlier releases.
    #expect(try split.digest != poolTemplate("config node-label [rack=a1,disk=ssd]").digest)
    let role = try poolTemplate("config node-label node-role.kubernetes.io/worker")
    #expect(!role.script.settings.rendered.displayText.contains("node-role"))
    #expect(try role.digest == poolTemplate("").digest)
  }

  @Test("diagnoses a label that the API rejects")
  func diagnosis() {
    let line = #"Failed to set annotations and labels on node a: Invalid value: "ssd,zone=a""#
    let known = JoinDiagnosis.knownErrors.first { line.contains($0.pattern) }
    #expect(known?.remedy(on: "a").text.contains("one label per item") == true)
  }
}
