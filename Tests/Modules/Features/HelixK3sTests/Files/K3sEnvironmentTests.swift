@testable import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("k3s.environment")
struct K3sEnvironmentTests {
  private static let path = K3sPaths.declaredEnvironment
  private static let proxy = #""HTTPS_PROXY":"http://proxy.example:3128""#
  private static let clusterNoProxyEntries = "10.42.0.0/16,10.43.0.0/16,.svc,.cluster.local"

  /// Returns a server and an agent in 192.0.2.0/24 that do not have the environment file yet.
  private func scenario(_ variables: String?, _ extraLines: String = "") throws -> K3sScenario {
    var scenario = try K3sScenario(
      "server master-1 server", "agent worker-1 agent",
      variables.map { "environment {\($0)}" } ?? "", extraLines)
    try scenario.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11")
    try scenario.setConfig(of: "worker-1", adding: "node-ip: '{address}'")
    for host in scenario.cluster.hosts {
      scenario.answers["\(host.name)/k3s-environment"] = "end\n"
      scenario.answers["\(host.name)/k3s-machine"] =
        try K3sScenario.profile(host.profile, "k3s-machine") + """
          interface eth0 \(host.address)/24
          interface eth0 192.0.2.100/32
          interface eth0 2001:db8:0:1::5/64
          interface cni0 10.42.3.1/24
          interface docker0 172.17.0.1/16
          default-interface eth0

          """
    }
    return scenario
  }

  private func writtenValue(_ name: String, _ scenario: K3sScenario) throws -> String {
    let host = try ShellHost()
    try host.write(
      try #require(try scenario.writtenContent(Self.path, on: "worker-1")), to: Self.path)
    let script = renderScript(
      "\(ScriptLibrary.k3sEnvironment)\nhelix_with_environment printenv \(name)")
    return String(try host.run(.run(script: script)).output.unicodeScalars.dropLast())
  }

  private func restartScript(_ plan: Plan) throws -> String {
    try #require(
      plan.graph.steps.first { $0.id.name == "restart" && $0.host == "worker-1" }?.instructions
        .first?.script)
  }

  @Test(
    "adding a variable writes an environment file and a drop-in, and restarts every node"
  )
  func addingVariablesRestartsNodes() throws {
    let scenario = try scenario(#""GOGC":"50""#)
    let plan = try scenario.plan()
    #expect(plan.restartedHosts == ["master-1", "worker-1"] && plan.warnings == [])
    #expect(!plan.changedAddresses.contains("worker-1/k3s-unit"))
    let dropIn = K3sPaths.environmentDropIn("k3s-agent")
    #expect(try restartScript(plan).contains("\nfiles='\(Self.path) \(dropIn)'\n"))
    #expect(try scenario.writtenContent(Self.path, on: "worker-1")?.contains("NO_PROXY") == false)
  }

  @Test("adding a node does not change the environment files of existing nodes")
  func addingNodeKeepsExistingFiles() throws {
    let first = try scenario(Self.proxy)
    var next = try scenario(Self.proxy, "agent worker-2 fresh")
    for (name, service) in [("master-1", "k3s"), ("worker-1", "k3s-agent")] {
      let host = try ShellHost()
      for path in [Self.path, K3sPaths.environmentDropIn(service)] {
        try host.write(try #require(try first.writtenContent(path, on: HostName(name))), to: path)
      }
      try host.program("stat", "echo 'mode 600 root'")
      next.answers["\(name)/k3s-environment"] = try host.run(
        .run(
          script: """
            helix_fingerprint() { sha256sum | cut -c1-64; }
            \(InstalledEnvironment.fact.request.command)
            """)
      ).output.replacing(String(host.path("x").dropLast(2)), with: "")
    }
    let desired = try next.cluster.desired(hosts: next.cluster.hosts.map(\.name))
    let observation = try next.cluster.observation { next.answers["\($0)/\($1.rawValue)"] }
    let parts = desired.stages.flatMap(\.items).flatMap(\.resources)
      .filter { $0.address.kind == K3sEnvironment.kind }
    var facts = FactReader(observation: observation, fingerprints: ContentDigests())
    let isUnchanged = try parts.map {
      if case .unchanged = try $0.compare(&facts) { true } else { false }
    }
    #expect(isUnchanged == [true, true, false])
  }

  @Test(
    "preserves special characters in values and shows secrets only by name",
    arguments: ["it's \"$HOME\" `id` \\ %n # ;", " two\nlines\\\n", "'", "", "ü\r\n\t"])
  func quoting(text: String) throws {
    var scenario = try scenario(#""SECRET":{"secret":"hidden"}"#)
    let location = scenario.cluster.placeholderLocation
    scenario.cluster.environment?.set(
      .init(key: "PLAIN", keyLocation: location, value: YAMLNode(.text(text), at: location)))
    scenario.secrets["hidden"] = "canary\(text)"
    #expect(
      try writtenValue("PLAIN", scenario) == text
        && writtenValue("SECRET", scenario) == "canary\(text)")
    let fields = try scenario.plan().changes.flatMap(\.fields)
    #expect(fields.contains(FieldChange("SECRET", after: "‹secret hidden›")))
    #expect(scenario.cluster.inventory.cluster?.k3s.secrets.contains(SecretName("hidden")) == true)
  }

  @Test("removing k3s.environment deletes its files and restarts k3s")
  func removingSettingDeletesFiles() throws {
    var scenario = try scenario(nil)
    let files = [Self.path, K3sPaths.environmentDropIn("k3s-agent")]
    scenario.answers["worker-1/k3s-state"] =
      try K3sScenario.profile("agent", "k3s-state")
      + files.map { "environment-file \($0)\n" }.joined()
    let plan = try scenario.plan()
    #expect(plan.restartedHosts == ["worker-1"])
    #expect(try restartScript(plan).contains("\nremoved='\(files.joined(separator: " "))'\n"))
  }

  @Test("uninstalling a node deletes the environment files", .needsRootOrUserNamespace)
  func uninstallDeletesFiles() throws {
    let host = try ShellHost.withSystemd()
    let files = [
      Self.path, K3sPaths.environmentDropIn("k3s-agent"), "/var/lib/helix-infra/k3s-service-files",
    ].map { String($0.dropFirst()) }
    for file in files { try host.root.write("text", to: file) }
    let result = try host.applyIsolated(
      try #require(NodeScripts.uninstallInstruction(.agent).script))
    #expect(
      result.status == 0 && files.allSatisfy { host.root.text(of: $0) != "text" }, "\(result.all)")
  }

  @Test("writes the drop-in under the name of an adopted unit")
  func usesAdoptedUnitName() throws {
    var scenario = try scenario(Self.proxy)
    try scenario.adopt(
      "worker-1",
      K3sInstallation(
        service: "k3s-node", command: "agent --server https://192.0.2.11:6443 --token k3s-token"))
    #expect(try restartScript(scenario.plan()).contains(K3sPaths.environmentDropIn("k3s-node")))
  }

  @Test("k3s.environment is ignored on failover and drill machines", arguments: ["aws", "home"])
  func ignoredOnFailoverSite(site: String) throws {
    let cluster = try scenario(Self.proxy).cluster
    var inventory = cluster.inventory
    #expect(inventory.k3sEnvironment != nil)
    inventory.hosts[0].variables.set(
      .init(
        key: "helix_place", keyLocation: cluster.placeholderLocation,
        value: YAMLNode(.text(site), at: cluster.placeholderLocation)))
    #expect(inventory.k3sEnvironment == nil)
  }

  @Test(
    "rejects invalid variables, k3s settings and plain-text passwords",
    arguments: [
      (#""A-B":"1""#, "invalid environment variable name"), (#""A":["1"]"#, "must be a string"),
      (#""A":null"#, "must be a string"), (#""K3S_DATA_DIR":"/srv""#, "is a k3s setting"),
      (#""K3S_CONFIG_FILE":"/c""#, "is a k3s setting"), (#""A":"\u0000""#, "NUL"),
      (#""https_proxy":"me:canary@proxy:3128""#, "plain text"),
    ])
  func rejectsInvalidVariables(variable: String, summary: String) throws {
    var problems: [Diagnostic] = []
    let declared = try #require(try scenario(variable).cluster.inventory.k3sEnvironment)
    _ = EnvironmentFile(declared, &problems)
    #expect(problems.map { $0.summary.contains(summary) } == [true], "\(problems)")
    #expect(!"\(problems)".contains("canary"))
  }

  // MARK: - NO_PROXY

  @Test("NO_PROXY combines the user's entries, the node's subnet and the cluster networks")
  func derivedNoProxy() throws {
    let derived = "localhost,127.0.0.0/8,::1,192.0.2.0/24,\(Self.clusterNoProxyEntries)"
    #expect(try writtenValue("NO_PROXY", scenario(Self.proxy)) == derived)
    let own = try scenario(
      #"\#(Self.proxy),"no_proxy":".corp, localhost","CONTAINERD_NO_PROXY":{"secret":"list"}"#)
    #expect(try writtenValue("NO_PROXY", own) == ".corp,\(derived)")
    #expect(try writtenValue("no_proxy", own) == ".corp,\(derived)")
    #expect(try writtenValue("CONTAINERD_NO_PROXY", own) == "list,\(derived)")
    let pods = "10.42.0.0/16,fd00:42::/56"
    var dualStack = try scenario(Self.proxy, "server-config cluster-cidr \(pods)")
    try dualStack.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11", "cluster-cidr: \(pods)")
    #expect(try writtenValue("NO_PROXY", dualStack).contains(",192.0.2.0/24,2001:db8:0:1::/64,"))
  }

  @Test(
    "warns once about an endpoint or a node that NO_PROXY does not cover",
    arguments: [
      ("endpoint 192.0.2.10", "", nil), ("endpoint api.example.org", "", "api.example.org"),
      ("endpoint api.example.org", "example.org", nil),
      ("endpoint api.example.org", ".api.example.org", "api.example.org"),
      ("agent worker-2 fresh at=198.51.100.7", "", "198.51.100.7"),
      ("agent worker-2 fresh at=198.51.100.7", "198.51.100.0/24", nil),
    ] as [(String, String, String?)])
  func uncoveredAddress(line: String, own: String, address: String?) throws {
    let plan = try scenario(#"\#(Self.proxy),"NO_PROXY":"\#(own)""#, line).plan()
    #expect(
      plan.warnings.map(\.summary).filter { $0.hasPrefix("NO_PROXY") }
        == (address.map { ["NO_PROXY does not cover \($0)"] } ?? []))
  }

  @Test("warns if the derived NO_PROXY overrides the user's environment file")
  func warnsAboutOverriddenNoProxy() throws {
    var scenario = try scenario(Self.proxy)
    scenario.answers["worker-1/k3s-unit"] =
      try "variable NO_PROXY\n" + K3sScenario.profile("agent", "k3s-unit")
    #expect(try scenario.plan().warnings.contains { $0.summary.contains("overrides NO_PROXY") })
  }
}

/// A fingerprinter that hashes secret-free text as sha256sum does.
private struct ContentDigests: Fingerprinter {
  let key = SecretValue("key")

  func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? {
    text.plain.map { digest(of: $0) }
  }
  func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
    throw Diagnostic("unexpected secret argument")
  }
  func digest(of bytes: [UInt8]) -> String { SHA256Digests().digest(of: bytes) }
}
