import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("the plan of the kubeconfig command")
struct AdminKubeconfigTests {
  private func makePlan(
    _ profiles: [String], endpoint: String? = nil, answers: [String: String] = [:],
    avoidsDownEndpoint: Bool = false
  ) throws -> Plan {
    let servers = profiles.enumerated().map { "server master-\($0.offset + 1) \($0.element)" }
    var cluster = try K3sCaseCluster(
      (servers + (endpoint.map { ["endpoint \($0)"] } ?? [])).joined(separator: "\n"))
    cluster.operation = AdminKubeconfig(
      mergingInto: "~/.kube/config", avoidsDownEndpoint: avoidsDownEndpoint)
    let answers = answers.merging(["kubeconfig": "absent\n"]) { given, _ in given }
    return try planCluster(cluster, cluster.observation { _, fact in answers[fact.rawValue] })
  }

  /// Asserts that the plan only fetches a kubeconfig from `host`, points it to `address`, and merges it.
  private func expectFetch(_ plan: Plan, from host: String, address: String) throws {
    let steps = plan.graph.steps.filter { !$0.instructions.isEmpty }
    try #require(steps.map { $0.host?.rawValue } == [host], "\(plan.refusals)")
    guard steps[0].instructions.count == 1, case .fetch(let fetch) = steps[0].instructions[0] else {
      throw Diagnostic("unexpected instructions: \(steps[0].instructions)")
    }
    #expect(fetch.script.contains("https://\(address):6443"))
    #expect(fetch.disposal == .merge)
  }

  @Test("fetches the kubeconfig from the first server, even if the local file is current")
  func fetchesDespiteCurrentFile() throws {
    let local = "mode 600\n" + (try K3sScenario.profile("server", "k3s-kubeconfig"))
    let plan = try makePlan(
      ["server"], answers: ["kubeconfig": local.replacing("{name}", with: "master-1")])
    try expectFetch(plan, from: "master-1", address: "192.0.2.11")
  }

  @Test(
    "points the kubeconfig at a running server if the first server is down",
    arguments: ["silent", "stopped-server"])
  func firstServerDown(profile: String) throws {
    try expectFetch(
      try makePlan([profile, "server", "server"]), from: "master-2", address: "192.0.2.12")
  }

  @Test("keeps using a responsive endpoint if the first server is down")
  func endpoint() throws {
    try expectFetch(
      try makePlan(["silent", "server", "server"], endpoint: "192.0.2.10"), from: "master-2",
      address: "192.0.2.10")
  }

  @Test("skips the endpoint if it points to an unreachable server")
  func endpointDown() throws {
    let plan = try makePlan(
      ["silent", "server", "server"], endpoint: "192.0.2.11",
      answers: [
        "k3s-served": "192.0.2.11:6443 nothing\n192.0.2.12:6443 {ca}\n192.0.2.13:6443 {ca}\n"
      ])
    try expectFetch(plan, from: "master-2", address: "192.0.2.12")
  }

  @Test("can avoid an endpoint that is down while all servers run", arguments: [true, false])
  func endpointWithoutPods(avoids: Bool) throws {
    let plan = try makePlan(
      ["server"], endpoint: "192.0.2.10",
      answers: ["k3s-served": "192.0.2.10:6443 nothing\n192.0.2.11:6443 {ca}\n"],
      avoidsDownEndpoint: avoids)
    try expectFetch(plan, from: "master-1", address: avoids ? "192.0.2.11" : "192.0.2.10")
  }

  @Test("fetches the kubeconfig from a stopped cluster")
  func fetchesFromStoppedCluster() throws {
    try expectFetch(try makePlan(["stopped-server"]), from: "master-1", address: "192.0.2.11")
  }

  @Test(
    "reports why there is no kubeconfig",
    arguments: [
      ("fresh", "cluster helix has no kubeconfig yet"), ("silent", "master-1 does not answer"),
    ])
  func explainsMissingKubeconfig(profile: String, summary: String) throws {
    #expect(try makePlan([profile]).refusals.map(\.summary) == [summary])
  }
}
