import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the virtual IP of the API")
struct VirtualIPTests {
  static let address = "192.0.2.100"
  private static let unassignedOutput = "source 192.0.2.1\ninterface eth0\n"
  private static let assignedOutput = "holds\n\(unassignedOutput)"

  /// Plans servers with the given fact output; servers not in `answers` report the virtual IP as free.
  func plan(
    _ answers: [HostName: String], profile: String = "fresh", setting: String = "", servers: Int = 3
  )
    throws -> Plan
  {
    var cluster = try K3sCaseCluster(
      (1...servers).map { "server master-\($0) \(profile)\n" }.joined() + setting)
    cluster.endpoint = Self.address
    cluster.usesVirtualIP = true
    let observation = try cluster.observation { host, fact in
      guard "\(fact)".hasPrefix("shared-address") else { return nil }
      return "\(answers[host] ?? Self.unassignedOutput)whole\n"
    }
    return try planCluster(cluster, observation)
  }

  @Test("configures a free virtual IP with a distinct priority for each server")
  func freeAddress() throws {
    let texts = try keepalivedConfigs(plan([:]))
    #expect(texts.count == 3)
    let priorities = texts.values.compactMap { $0.firstMatch(of: /priority (\d+)/)?.1 }
    #expect(Set(priorities).count == 3)
    #expect(texts.values.allSatisfy { $0.contains("state BACKUP\n  nopreempt") })
  }

  @Test(
    "refuses a virtual IP that is in use or that keepalived cannot manage",
    arguments: [
      ("answered\n\(unassignedOutput)", "virtual IP \(address) is in use by another machine"),
      (assignedOutput, "virtual IP \(address) is already assigned to master-2"),
      (
        "elsewhere\n\(unassignedOutput)",
        "virtual IP \(address) is not on the same network as master-2"
      ),
      ("source \ninterface \n", "virtual IP \(address) is not on the same network as master-2"),
      ("\(unassignedOutput)uninstallable\n", "cannot install keepalived and curl on master-2"),
      (
        "\(unassignedOutput)ownership unmanaged\n",
        "master-2 has an unmanaged keepalived configuration"
      ),
    ])
  func refusesUnusableAddress(answer: String, summary: String) throws {
    let refusals = try plan(["master-2": answer]).refusals
    #expect(refusals.map(\.summary).contains(summary), "\(refusals)")
  }

  @Test(
    "refuses a server's own address, and does not advise removing it",
    arguments: [
      (assignedOutput, " at=\(address)"), ("\(assignedOutput)active\n", " at=\(address)"),
      ("holds\nsource \ninterface eth1\n", " at=master-4.example.org"),
      ("\(assignedOutput)active\nconfig   unicast_src_ip \(address)\n", ""),
    ])
  func refusesOwnAddress(answer: String, option: String) throws {
    let refusals = try plan(["master-4": answer], setting: "server master-4 fresh\(option)")
      .refusals
    let refusal = try #require(refusals.first { $0.summary.contains("virtual IP") })
    #expect(refusal.summary == "virtual IP \(Self.address) is the address of the server master-4")
    #expect(
      refusal.remedy?.text
        == #"choose an unused address, or write "endpoint: \#(Self.address)" in cluster.yaml"#)
  }

  @Test("accepts an inventory that reaches a server through the existing virtual IP")
  func connectsThroughVirtualIP() throws {
    let answer = "\(Self.assignedOutput)active\nconfig     \(Self.address) dev eth0\n"
    let plan = try plan(["master-4": answer], setting: "server master-4 fresh at=\(Self.address)")
    #expect(!plan.refusals.contains { $0.summary.contains("virtual IP") })
  }

  /// Returns the fact output of servers that already run keepalived with the planned files.
  ///
  /// `edit` can modify those files first.
  func runningServerOutputs(
    edit: (_ config: inout String, _ check: inout String) -> Void = { _, _ in }
  ) throws -> [HostName: String] {
    let (configs, checks) = (
      try keepalivedConfigs(plan([:])), try writtenFiles("k3s-api", plan([:]))
    )
    var answers: [HostName: String] = [:]
    for (host, planned) in configs {
      var (config, check) = (planned, checks[host] ?? "")
      edit(&config, &check)
      let lines =
        config.split(separator: "\n").map { "config \($0)\n" }
        + check.split(separator: "\n").map { "check \($0)\n" }
      answers[host] = "\(Self.assignedOutput)active\n" + lines.joined()
    }
    return answers
  }

  @Test("reports no conflict while keepalived runs for the address, although no server holds it")
  func addressWithoutHolder() throws {
    let answers = try runningServerOutputs().mapValues {
      $0.replacing("holds\n", with: "answered\n")
    }
    #expect(try plan(answers).refusals.isEmpty)
  }

  @Test(
    "a server that left the inventory stays a peer until it has left the cluster",
    arguments: [
      ("server", "ready voter", true), ("server", "gone", false), ("stopped-server", "gone", true),
    ])
  func undeclaredPeer(profile: String, node: String, isKept: Bool) throws {
    var answers = try runningServerOutputs { config, _ in
      config.replace("unicast_peer {\n", with: "unicast_peer {\n    192.0.2.77\n")
    }
    if profile == "server" { answers["master-2"] = nil }
    let plan = try plan(answers, profile: profile, setting: "node master-4 \(node)")
    let lists = try keepalivedConfigs(plan).values.map { $0.contains(" 192.0.2.77\n") }
    #expect(lists == [isKept, isKept, isKept])
  }

  @Test(
    "a lost server leaves the peer lists only after its removal has succeeded",
    arguments: ["server master-3 silent as=third\nhost-config master-3 node-name third", ""])
  func lostPeer(declaration: String) throws {
    var cluster = try K3sCaseCluster(
      """
      server master-1 server
      server master-2 server
      \(declaration)
      node third voter
      lost third
      """)
    (cluster.endpoint, cluster.usesVirtualIP) = (Self.address, true)
    let observation = try cluster.observation { _, _ in nil }
    let removal = try #require(
      try planCluster(cluster, observation).changes.first { $0.action == .delete })
    let k3s = try K3sCluster(
      #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    #expect(try change(on: k3s).dependencies.targets(.succeededIfChanged) == [removal.address])
  }

  /// Returns the change of the first server, if no server runs keepalived.
  func change(on cluster: K3sCluster, network: String = "192.0.2.") throws -> ResourceChange {
    let resource = try #require(cluster.virtualIPResources.first)
    var observation = Observation()
    for (index, query) in resource.requiredFacts.prefix(cluster.servers.count).enumerated() {
      let output = "source \(network)\(index + 1)\ninterface eth0\nwhole\n"
      observation.hosts[query.host] = .answered([
        query.request.id: FactAnswer(status: 0, output: output)
      ])
    }
    var facts = FactReader(observation: observation, fingerprints: PlainFingerprints())
    guard case .change(let change) = try resource.compare(&facts) else {
      throw Diagnostic("no change")
    }
    return change
  }

  @Test("keeps the router ID of a renamed cluster, and gives it to a new server")
  func keepsRouterID() throws {
    var answers = try runningServerOutputs { config, _ in
      config.replace(/virtual_router_id \d+/, with: "virtual_router_id 7")
      config.replace(/the servers of \S+/, with: "the servers of old")
    }
    answers["master-1"] = nil
    let configs = try keepalivedConfigs(plan(answers))
    #expect(configs.values.map { $0.contains("virtual_router_id 7\n") } == [true, true, true])
  }

  @Test("changes keepalived on no server while one has the user's additions")
  func editedConfig() throws {
    let plan = try plan(["master-2": "\(Self.assignedOutput)active\nownership edited\n"])
    #expect(try plan.refusals.isEmpty && keepalivedConfigs(plan).isEmpty)
    #expect(plan.warnings.count { $0.summary.contains("keepalived") } == 1)
  }

  @Test("a missing route does not block a plan that leaves keepalived unchanged")
  func missingRouteDuringOutage() throws {
    let plan = try plan(
      ["master-2": "source \ninterface \nactive\n"], profile: "server",
      setting: "server master-4 silent")
    #expect(!plan.refusals.contains { $0.summary.contains("virtual IP") })
  }

  @Test(
    "a single server gets a unicast peer, and only a switch from multicast warns and waits",
    arguments: ["", "config 192.0.2.2\n"])
  func singleServer(peers: String) throws {
    let answer = "\(Self.assignedOutput)active\nconfig unicast_peer {\n\(peers)config }\n"
    let plan = try plan(["master-1": answer], servers: 1)
    let config = try #require(try keepalivedConfigs(plan)["master-1"])
    #expect(config.contains("unicast_peer {\n    \(Self.address)\n  }"))
    let warns = plan.warnings.contains { $0.summary.contains("for a few seconds") }
    let step = try #require(plan.graph.steps.first { $0.id.name == "keepalived" })
    let waits = "\(step.instructions)".contains("wait for the virtual IP")
    #expect(warns == peers.isEmpty && waits == peers.isEmpty)
  }

  @Test("the plan shows the packages that it installs")
  func packages() throws {
    let changes = try plan(["master-2": "\(Self.unassignedOutput)missing keepalived\n"]).changes
    let installing = changes.filter {
      $0.fields.contains(FieldChange("package keepalived", after: "installed"))
    }
    #expect(installing.map(\.address) == [VirtualIP.address(on: "master-2")])
  }

  @Test("warns about dropped VRRP traffic if several servers hold the virtual IP")
  func multipleHolders() throws {
    let plan = try plan(runningServerOutputs())
    #expect(
      plan.warnings.contains { $0.reason?.contains("dropping VRRP") == true }, "\(plan.warnings)")
  }

  @Test("updates the health check of version 0.1 without restarting k3s")
  func updatesLegacyHealthCheck() throws {
    let answers = try runningServerOutputs { config, check in
      config = config.replacing("timeout 10", with: "timeout 2")
      check = """
        #!/bin/sh
        exec curl --silent --insecure --max-time 1 --output /dev/null https://127.0.0.1:6443/version

        """
    }
    let updated = try plan(answers, profile: "server")
    let changes = updated.changes.filter { $0.address.kind == VirtualIP.kind }
    #expect(changes.map(\.action) == [.update, .update, .update])
    #expect(changes.allSatisfy { $0.fields.count == 2 })
    let current = try plan(runningServerOutputs(), profile: "server")
    let added = Set(updated.graph.steps.map(\.id)).subtracting(current.graph.steps.map(\.id))
    #expect(added.map(\.name) == ["keepalived", "keepalived", "keepalived"])
  }

  @Test("the plan shows the keepalived configuration as a diff")
  func diff() throws {
    let change = try #require(try plan([:]).changes.first { $0.address.kind == VirtualIP.kind })
    let field = try #require(change.fields.first)
    #expect(field.after == nil && field.diff?.contains("\n+  state BACKUP\n") == true)
  }

  /// Returns the planned keepalived.conf of each server.
  private func keepalivedConfigs(_ plan: Plan) throws -> [HostName: String] {
    try writtenFiles("keepalived.conf", plan)
  }

  func writtenFiles(_ name: String, _ plan: Plan) throws -> [HostName: String] {
    var texts: [HostName: String] = [:]
    for step in plan.graph.steps {
      for case .write(let file) in step.instructions where file.path.hasSuffix("/\(name)") {
        texts[try #require(step.host)] = file.content.plain
      }
    }
    return texts
  }
}
