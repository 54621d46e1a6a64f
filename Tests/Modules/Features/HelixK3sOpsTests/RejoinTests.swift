import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("node rejoin")
struct RejoinTests {
  private static let discardStep = "master-3/k3s-rejoin#discard"
  private static let removeMemberStep = "master-3/k3s-member#forget"
  private static let startStep = "master-3/k3s-service#start"
  private static let oldAddress = "192.0.2.77"

  /// Returns a three-server scenario with the given etcd members and extra cluster.txt lines.
  private func cluster(
    second: String = "server", third: String = "stopped-server", members: [Int] = [1, 2, 3],
    nodeIP: String = "192.0.2.13", _ lines: String...
  ) throws -> K3sScenario {
    let servers = [
      "server master-1 server", "server master-2 \(second)", "server master-3 \(third)",
      third == "server" ? "" : "node master-3 unhealthy ip=\(nodeIP)",
    ]
    var scenario = try K3sScenario((servers + lines).joined(separator: "\n"))
    let list = members.map { "member master-\($0)-11111111 voter\n" }.joined()
    for host in scenario.cluster.hosts where host.isServer && host.profile != "silent" {
      let name = host.name.rawValue
      try scenario.setConfig(
        of: name, adding: "node-ip: \(name == "master-3" ? nodeIP : host.address)")
      scenario.answers["\(name)/k3s-state"] =
        try K3sScenario.profile(host.profile, "k3s-state") + "self \(name)-11111111\n"
        + (host.profile == "server" ? list : "")
    }
    return scenario
  }

  private func refusal(_ scenario: K3sScenario) throws -> String {
    let plan = try scenario.plan()
    #expect(plan.graph.steps.isEmpty)
    return plan.refusals.map { "\($0.summary); \($0.reason ?? ""); \($0.remedy?.text ?? "")" }
      .joined()
  }

  @Test("plan refuses a server whose address has changed and suggests `node rejoin`")
  func planRefuses() throws {
    let refusals = try cluster(nodeIP: Self.oldAddress).plan().refusals
    #expect(refusals.first?.remedy?.text.hasSuffix(": helix-infra node rejoin master-3") == true)
  }

  @Test("rejoins a server with its new address and keeps its Node object")
  func changedAddress() throws {
    var scenario = try cluster(nodeIP: Self.oldAddress, "agent worker-1 agent", "rejoin master-3")
    try scenario.setConfigFile(of: "worker-1", to: "server: https://\(Self.oldAddress):6443\n")
    let plan = try scenario.plan()
    #expect(plan.refusals.isEmpty && plan.restartedHosts.isEmpty)
    #expect(try plan.runs("master-3/k3s-config#write", after: Self.discardStep))
    #expect(try plan.runs(Self.removeMemberStep, after: "master-3/k3s-config#write"))
    #expect(try plan.runs(Self.startStep, after: Self.removeMemberStep))
    let config = try scenario.writtenConfig(on: "master-3")
    #expect(config?["node-ip"]?.joinedText == "192.0.2.13")
    #expect(config?["server"]?.joinedText == "https://192.0.2.11:6443")
    let scripts = "\(plan.graph.steps.flatMap(\.instructions))"
    #expect(scripts.contains("cluster/member/remove") && !scripts.contains("delete node"))
    #expect(
      try "\(plan.requireStep("worker-1/k3s-server-url#write").instructions)".contains(
        "new=https://192.0.2.11:6443"))
  }

  @Test("a running server rejoins through an etcd membership change, not a rolling restart")
  func runningServer() throws {
    let plan = try cluster(third: "server", "rejoin master-3", "turns before: true").plan()
    #expect(try plan.requireStep(Self.discardStep).quorumCost == .membership)
    #expect(
      try plan.runs(Self.startStep, after: Self.removeMemberStep) && plan.restartedHosts.isEmpty)
    #expect(plan.warnings.contains { $0.summary.contains("hooks do not run") })
  }

  @Test(
    "a rejoin upgrades the server only if the other servers run a newer k3s version",
    arguments: [true, false],
    ["ssh", "controller", "external"])
  func version(areOthersNewer: Bool, strategy: String) throws {
    var scenario = try cluster(
      third: "server", "version v1.29.2+k3s1", "runs v1.29.1+k3s2", "upgrade \(strategy)",
      "rejoin master-3")
    if areOthersNewer {
      scenario.cluster.installedVersion = nil
      scenario.cluster.nodes.append(("master-3", ["ready", "voter", "runs=v1.29.1+k3s2"]))
      scenario.answers["master-3/k3s-binary"] = try K3sScenario.profile("server", "k3s-binary")
        .replacing("{version}", with: "v1.29.1+k3s2")
    }
    let plan = try scenario.plan()
    #expect(plan.changedAddresses.contains("master-3/k3s-artifact") == areOthersNewer)
    #expect(plan.refusals.isEmpty, "\(plan.refusals)")
    #expect(try !"\(plan.requireStep(Self.startStep).instructions)".contains("at version"))
  }

  @Test("resumes a rejoin that was interrupted after the etcd data and member were removed")
  func interrupted() throws {
    var scenario = try cluster(
      members: [1, 2], "rejoin master-3", "node master-3 ip=\(Self.oldAddress)")
    scenario.answers["master-3/k3s-state"] = try K3sScenario.profile("stopped-server", "k3s-state")
      .replacing("datastore etcd\n", with: "").replacing("etcd unhealthy\n", with: "")
    #expect(try scenario.plan().runs(Self.startStep, after: Self.discardStep))
  }

  @Test("refuses a rejoin while the other servers cannot add an etcd member")
  func quorum() throws {
    #expect(
      try refusal(cluster(second: "silent", "rejoin master-3")).contains("server is unreachable"))
    let second = try cluster(
      second: "stopped-server", third: "server", "node master-2 unhealthy", "rejoin master-3")
    #expect(try refusal(second).contains("master-2 is also unhealthy"))
    var corrupt = try cluster("rejoin master-3")
    corrupt.answers["master-1/k3s-state"]? += "corrupt\n"
    #expect(try refusal(corrupt).contains("CORRUPT alarm"))
    let stopped = (1...3).map { "server master-\($0) stopped-server\n" }.joined()
    #expect(try refusal(K3sScenario(stopped, "rejoin master-3")).contains("no other server has"))
  }

  @Test(
    "refuses a rejoin if the cluster has only one server or only two voting members",
    arguments: [("", "the only server"), ("server master-2 server", "one of two voting members")])
  func tooFewServers(other: String, reason: String) throws {
    let scenario = try K3sScenario("server master-1 server", other, "rejoin master-1")
    #expect(try refusal(scenario).contains(reason))
  }

  @Test("refuses to rejoin a SQLite server, a new host, an agent or an unknown node")
  func noMember() throws {
    var sqlite = try K3sScenario("server master-1 server", "rejoin master-1")
    sqlite.answers["master-1/k3s-state"] = try K3sScenario.profile("server", "k3s-state")
      .replacing("datastore etcd", with: "datastore sqlite")
    #expect(try refusal(sqlite).contains("its datastore is SQLite"))
    let new = try K3sScenario("server master-1 server", "server master-2 fresh", "rejoin master-2")
    #expect(try refusal(new).contains("has not run as a server"))
    for (name, summary) in [("worker-1", "is an agent"), ("master-4", "has no server")] {
      let scenario = try cluster("agent worker-1 agent", "rejoin \(name)")
      let error = #expect(throws: Diagnostics.self) { try scenario.plan() }
      #expect("\(String(describing: error))".contains(summary))
    }
    let lost = try cluster("lost master-2", "rejoin master-2")
    let error = #expect(throws: Diagnostics.self) { try lost.plan() }
    #expect("\(String(describing: error))".contains("is declared lost"))
  }

  @Test("refuses a rejoin before stopping k3s if the server would be unable to join again")
  func cannotJoin() throws {
    let cases = [
      (
        "host-config master-3 node-ip \(Self.oldAddress)", "its node-ip would be \(Self.oldAddress)"
      ),
      ("node master-3 unhealthy machine=0123", "registered by another machine"),
    ]
    for (line, reason) in cases {
      #expect(try refusal(cluster(line, "rejoin master-3")).contains(reason))
    }
    let network = try cluster("server-config cluster-cidr 10.50.0.0/16", "rejoin master-3").plan()
    #expect(network.refusals.first?.summary.contains("cannot change cluster-cidr") == true)
    #expect(!network.graph.steps.contains { $0.id.name == "discard" })
  }

  @Test(
    "a rejoin moves only the etcd data aside, and only after k3s has stopped",
    arguments: [true, false])
  func movesDataAside(stops: Bool) throws {
    let host = try ShellHost()
    try host.program("systemctl", stops ? "true" : #"[ "$1" != stop ]"#)
    let data = "var/lib/rancher/k3s"
    for file in ["server/db/etcd/member/db", "server/db/snapshots/one", "storage/pvc-1/rows"] {
      try host.write("old", to: "\(data)/\(file)")
    }
    let step = try cluster("rejoin master-3").plan().requireStep(Self.discardStep)
    for _ in 1...2 { #expect(try (host.apply(step.instructions).status == 0) == stops) }
    let files = try host.files(below: [data]).keys
    #expect(files.count == 3)
    #expect(files.count { $0.contains("/etcd-before-rejoin-") } == (stops ? 1 : 0))
    #expect(try host.calls.contains("disable --quiet k3s.service"))
  }

  @Test("a rejoin replaces only the InternalIP address of the Node")
  func patchesNode() throws {
    let host = try ShellHost()
    try host.program(
      "k3s",
      """
      case "$*" in
      *' get node '*) printf 'InternalIP \(Self.oldAddress)\\nExternalIP 203.0.113.3\\nHostname master-3\\n' ;;
      *) for patch; do :; done; echo "$patch" ;;
      esac
      """)
    let step = try cluster(nodeIP: Self.oldAddress, "rejoin master-3").plan().requireStep(
      Self.removeMemberStep)
    #expect(
      try host.run(#require(step.instructions.last)).output == """
        {"metadata":{"annotations":{"k3s.io/internal-ip":"192.0.2.13"}},"status":{"addresses":[\
        {"type":"InternalIP","address":"192.0.2.13"},{"type":"ExternalIP","address":"203.0.113.3"},\
        {"type":"Hostname","address":"master-3"}]}}

        """)
  }
}
