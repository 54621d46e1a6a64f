@testable import HelixK3sOps
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("the token files of nodes")
struct TokenFileTests {
  private static let prefix = "K10\(K3sCaseCluster.ca)::"
  private static let agentToken = "server-config agent-token {agent-secret}"

  private func runningCluster(_ lines: String, serverConfig: String = "") throws -> K3sScenario {
    var scenario = try K3sScenario("server master-1 server", "agent worker-1 agent", lines)
    try scenario.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11", serverConfig)
    try scenario.setConfig(of: "worker-1", adding: "node-ip: 192.0.2.21")
    return scenario
  }

  private func withAgentToken(_ lines: String = "") throws -> K3sScenario {
    try runningCluster("\(Self.agentToken)\n\(lines)", serverConfig: "agent-token: agent-secret")
  }

  @Test("with agent-token, agents get the agent token and servers get the cluster token")
  func newCluster() throws {
    let scenario = try K3sScenario(
      Self.agentToken, "server master-1 fresh", "server master-2 fresh", "agent worker-1 fresh")
    #expect(
      try scenario.writtenContent(K3sPaths.token, on: "worker-1")
        == "\(Self.prefix)node:agent-secret\n")
    #expect(
      try scenario.writtenContent(K3sPaths.token, on: "master-2")
        == "\(Self.prefix)server:k3s-token\n")
  }

  @Test(
    "token rotate does not change agents if agent-token is set",
    arguments: ["node:agent-secret", "server:k3s-token"])
  func rotation(credentials: String) throws {
    var scenario = try withAgentToken("rotate token")
    scenario.secrets["k3s-token"] = "new"
    try scenario.setTokenFile(of: "worker-1", to: "\(Self.prefix)\(credentials)\n")
    #expect(try scenario.plan().restartedHosts == ["master-1"])
    #expect(try scenario.writtenContent(K3sPaths.token, on: "worker-1") == nil)
  }

  @Test("refuses to change the agent token of a running server, even if it is the only server")
  func changedAgentToken() throws {
    var changed = try withAgentToken()
    try changed.setTokenFile(of: "worker-1", to: "\(Self.prefix)node:agent-secret\n")
    #expect(try changed.plan().changedAddresses == [])
    changed.secrets["agent-secret"] = "new"
    let added = try runningCluster(Self.agentToken)
    let removed = try runningCluster("", serverConfig: "agent-token: agent-secret")
    for scenario in [changed, added, removed] {
      let refusal = try scenario.plan().refusals.first
      #expect(refusal?.summary.contains("cannot change agent-token") == true)
      #expect(refusal?.remedy?.text.contains("helix-infra token rotate") == true)
    }
  }

  @Test("restarts agents with an outdated agent token")
  func newAgentToken() throws {
    var scenario = try runningCluster(Self.agentToken, serverConfig: "agent-token: new")
    try scenario.setTokenFile(of: "worker-1", to: "\(Self.prefix)node:agent-secret\n")
    scenario.secrets["agent-secret"] = "new"
    #expect(try scenario.plan().restartedHosts == ["worker-1"])
  }

  @Test("correcting an agent's token file does not disable rollback")
  func rollback() throws {
    let steps = try withAgentToken("agent-config debug true").plan().graph.steps
    let script = try #require(steps.first { $0.id.name == "restart" }?.instructions.first?.script)
    #expect(script.contains("\nfiles='\(K3sPaths.token) \(K3sPaths.config)'\n"))
    #expect(script.contains("\ncan_roll_back=true\n"))
  }

  @Test("refuses to add an agent if the servers' agent token is missing from cluster.yaml")
  func undeclaredAgentToken() throws {
    let files = [
      "etc/k3s.env": "K3S_AGENT_TOKEN='agent-secret'\n",
      "var/lib/rancher/k3s/server/agent-token": "\(Self.prefix)node:agent-secret\n",
    ]
    for isDeclared in [false, true] {
      var scenario = try runningCluster(
        "server master-2 server\nagent worker-2 fresh\n\(isDeclared ? Self.agentToken : "")")
      try scenario.setConfig(of: "master-2", adding: "node-ip: 192.0.2.12")
      for server in ["master-1", "master-2"] {
        try scenario.setHostFiles(
          of: server, files, properties: "EnvironmentFiles=$ROOT/etc/k3s.env (ignore_errors=yes)\n")
      }
      let refusals = try scenario.plan().refusals
      #expect(refusals.map { $0.summary.contains("agent token") } == (isDeclared ? [] : [true]))
    }
  }

  @Test("refuses an agent token with surrounding whitespace")
  func agentTokenWithWhitespace() throws {
    var scenario = try K3sScenario(Self.agentToken, "server master-1 fresh", "agent worker-1 fresh")
    scenario.secrets["agent-secret"] = "pasted "
    let refusal = try scenario.plan().refusals.first
    #expect(refusal?.summary.contains("whitespace") == true)
    #expect(refusal?.remedy?.text.contains("helix-infra token rotate") == true)
  }

  @Test("a new cluster gets the token without surrounding whitespace")
  func trimsTokenForNewCluster() throws {
    var scenario = try K3sScenario("server master-1 fresh", "agent worker-1 fresh")
    scenario.secrets["k3s-token"] = " pasted \t"
    #expect(try scenario.writtenContent(K3sPaths.token, on: "master-1") == "pasted\n")
    #expect(
      try scenario.writtenContent(K3sPaths.token, on: "worker-1") == "\(Self.prefix)server:pasted\n"
    )
  }

  @Test(
    "ignores trailing whitespace when comparing token files with the secret",
    arguments: [" ", "\t", "\u{A0}"], [true, false])
  func ignoresTrailingWhitespace(blank: String, isInSecret: Bool) throws {
    var scenario = try runningCluster("")
    scenario.secrets["k3s-token"] = "k3s-token" + (isInSecret ? blank : "")
    try scenario.setTokenFile(of: "master-1", to: "k3s-token\(blank)\n")
    try scenario.setTokenFile(of: "worker-1", to: "\(Self.prefix)server:k3s-token\(blank)\n")
    #expect(try scenario.plan().changedAddresses == [])
    scenario.cluster.operation = RotateToken()
    #expect(try scenario.plan().restartedHosts == [])
    #expect(try !scenario.plan().changedAddresses.contains("cluster/token"))
  }
}
