import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("settings that affect a server's next start")
struct ServerSettingsTests {
  private func scenario(_ line: String = "", installed: String = "") throws -> K3sScenario {
    var scenario = try K3sScenario(
      "server master-1 server", "server master-2 server", "server master-3 server", line)
    for host in scenario.cluster.hosts {
      try scenario.setConfig(of: host.name.rawValue, adding: installed)
    }
    return scenario
  }

  @Test("a server that was migrated from SQLite gets a join address without a restart")
  func joinAddress() throws {
    var scenario = try scenario()
    try scenario.setConfigFile(
      of: "master-1", to: "node-name: master-1\ntoken-file: \(K3sPaths.token)\n")
    #expect(try scenario.plan().changedAddresses == ["master-1/k3s-config"])
    #expect(
      try scenario.writtenConfig(on: "master-1")?["server"]?.joinedText == "https://192.0.2.12:6443"
    )
  }

  @Test(
    "an adopted server that uses its original unit gets a join address without a restart",
    arguments: [nil, "# mine\ndebug: false"])
  func adoptedJoinAddress(config: String?) throws {
    var (scenario, adopted) = (
      try scenario(), K3sInstallation(command: "server --node-name master-1")
    )
    adopted.files[K3sInstallation.config] = config
    adopted.files["var/lib/rancher/k3s/server/db/state.db.migrated"] = ""
    try scenario.adopt("master-1", adopted)
    let plan = try scenario.plan()
    try #require(plan.changedAddresses == ["master-1/k3s-config"])
    let host = try adopted.makeHost()
    try host.program("k3s", "")
    #expect(try host.apply(plan.graph.steps.flatMap(\.instructions)).status == 0)
    adopted.files[K3sInstallation.config] = try host.read(K3sInstallation.config)
    let settings = try #require(try adopted.settings()).all
    #expect(
      settings["server"]?.joinedText == "https://192.0.2.12:6443" && settings["token-file"] != nil)
    #expect(try host.read(K3sInstallation.config).hasPrefix(config ?? ""))
    try scenario.adopt("master-1", adopted)
    #expect(try scenario.plan().changedAddresses == [])
  }

  @Test(
    "refuses to remove a critical API server argument that is written as '--name=value'",
    arguments: ["encryption-provider-config", "service-account-issuer"])
  func refusesRemovingProtectedArgument(name: String) throws {
    let plan = try scenario(installed: "kube-apiserver-arg:\n  - '--\(name)=/a'").plan()
    #expect(plan.refusals.contains { $0.summary.hasPrefix(name) })
  }

  @Test(
    "refuses any change to a critical API server argument, even if the argument is a secret",
    arguments: ["encryption-provider-config", "service-account-issuer"],
    [(nil, "/canary"), ("/canary", nil), ("/canary", "/canary2"), ("/canary", "/canary")]
      as [(String?, String?)])
  func refusesChangingProtectedSecret(name: String, value: (old: String?, new: String?)) throws {
    var scenario = try scenario(
      value.new == nil ? "" : "server-config kube-apiserver-arg [{argument}]",
      installed: value.old.map { "kube-apiserver-arg:\n  - \"\(name)=\($0)\" # secret" } ?? "")
    scenario.secrets["argument"] = "--\(name)=\(value.new ?? "")"
    let refusals = try scenario.plan().refusals
    #expect(refusals.contains { $0.summary.hasPrefix(name) } == (value.old != value.new))
    #expect(!"\(refusals)".contains("canary"))
  }

  @Test("accepts a second service account issuer after the default one, even if both are secrets")
  func acceptsAdditionalSecretIssuer() throws {
    var scenario = try scenario("server-config kube-apiserver-arg [{first},{second}]")
    scenario.secrets["first"] =
      "service-account-issuer=https://kubernetes.default.svc.cluster.local"
    scenario.secrets["second"] = "service-account-issuer=https://canary"
    #expect(try scenario.plan().refusals == [])
  }

  @Test("warns about a cpu-manager-policy change even if the argument is a secret")
  func warnsAboutSecretCPUPolicy() throws {
    var scenario = try scenario("config kubelet-arg [{argument}]")
    scenario.secrets["argument"] = "cpu-manager-policy=static"
    #expect(try "\(scenario.plan())".contains("changing cpu-manager-policy on master-1"))
  }

  @Test(
    "refuses a new agent-token-file unless it contains the current token",
    arguments: ["current", "other", ""])
  func agentTokenFile(content: String) throws {
    var scenario = try scenario(
      "server-config agent-token-file /new", installed: "agent-token-file: /old")
    for host in scenario.cluster.hosts.map(\.name) {
      scenario.answers["\(host)/k3s-state"] =
        try K3sScenario.profile("server", "k3s-state") + "agent-password current\n"
      scenario.answers["\(host)/k3s-agent-token-file"] = "token-password \(content)\n"
    }
    #expect(
      try scenario.plan().refusals.contains { $0.summary.contains("agent-token-file") }
        == (content != "current"))
  }

  @Test("refuses to change supervisor-metrics in a rolling restart")
  func supervisorMetrics() throws {
    let refusal = try scenario("server-config supervisor-metrics true").plan().refusals.first
    #expect(
      refusal?.summary.hasPrefix("cannot change supervisor-metrics from false to true") == true)
  }
}
