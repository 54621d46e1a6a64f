import Foundation
import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Plans against the host files in Tests/Released/0.1-4621a412/nodes.
///
/// helix-infra at commit 4621a412 generated these files for fresh hosts. Never regenerate them.
@Suite("clusters built by an earlier helix-infra release")
struct ReleasedClusterTests {
  private static let fixtureNames = ["dns-names", "nat", "flannel-iface", "agent-token"]

  private func scenario(_ name: String, _ extraLines: String = "") throws -> K3sScenario {
    let read = { (path: String) in
      try String(
        contentsOf: repository.appending(
          path: "Tests/Released/0.1-4621a412/nodes/\(path)"), encoding: .utf8)
    }
    var scenario = try K3sScenario(read("\(name)/cluster.txt"), extraLines)
    for host in scenario.cluster.hosts {
      let node = host.name.rawValue
      try scenario.setConfigFile(of: node, to: read("\(name)/\(node)/config.yaml"))
      try scenario.setTokenFile(of: node, to: read("\(name)/\(node)/token"))
      let unit = try read(host.isServer ? "k3s.service" : "k3s-agent.service")
        .split(separator: "\n", omittingEmptySubsequences: false).dropLast().map { "|\($0)" }
      scenario.answers["\(node)/k3s-unit"] = try K3sScenario.profile(host.profile, "k3s-unit")
        .replacing("{unit}", with: unit.joined(separator: "\n"))
      scenario.answers["\(node)/k3s-certificate-name"] = "invalid\n"
    }
    return scenario
  }

  @Test(
    "plans no changes for a cluster installed by an earlier helix-infra version",
    arguments: fixtureNames)
  func noRestart(name: String) throws {
    let plan = try scenario(name).plan()
    #expect(plan.refusals == [] && plan.restartedHosts == [])
    #expect(plan.changedAddresses == [])
  }

  @Test("warns if a certificate lacks a server's address", arguments: fixtureNames)
  func warnings(name: String) throws {
    let warnings = try scenario(name).plan().warnings
    #expect(warnings.count == (["dns-names", "nat"].contains(name) ? 2 : 0))
  }

  @Test(
    "applies postponed config corrections when k3s restarts for another reason", .long,
    arguments: ["config debug true", "runs v1.28.5+k3s1", "rotate certificates", "newer file"])
  func correctsDuringRestart(reason: String) throws {
    for name in Self.fixtureNames {
      let line = reason == "rotate certificates" ? "\(reason)\nversion v1.30.1+k3s1" : reason
      var scenario = try scenario(name, reason == "newer file" ? "" : line)
      if reason == "newer file" {
        for host in scenario.cluster.hosts {
          scenario.answers["\(host.name)/k3s-state"] =
            try K3sScenario.profile(host.profile, "k3s-state") + "newer \(K3sPaths.binary)\n"
        }
      }
      #expect(try scenario.plan().restartedHosts == ["master-1", "master-2", "worker-1"])
      let server = try scenario.writtenConfig(on: "master-2")
      let token = try scenario.writtenContent(K3sPaths.token, on: "worker-1")
      switch name {
      case "dns-names": #expect(server?["tls-san"]?.texts == ["master-2.example.org"])
      case "nat": #expect(server?["tls-san"]?.texts == ["203.0.113.10", "203.0.113.12"])
      // Without node-ip, the node would switch to the address of the flannel interface.
      case "flannel-iface": #expect(server == nil || server?["node-ip"]?.joinedText == "192.0.2.12")
      default: #expect(token?.hasSuffix("::node:agent-secret\n") == true)
      }
      guard reason == "config debug true" else { continue }
      var next = scenario
      for host in scenario.cluster.hosts.map(\.name) {
        try next.setConfigFile(
          of: host.rawValue,
          to: try #require(try scenario.writtenContent(K3sPaths.config, on: host)))
        if let token = try scenario.writtenContent(K3sPaths.token, on: host) {
          try next.setTokenFile(of: host.rawValue, to: token)
        }
      }
      #expect(try next.plan().changedAddresses == [] && next.plan().warnings == [])
    }
  }

  @Test("warns about a decimal write-kubeconfig-mode and fixes it at the next restart")
  func decimalMode() throws {
    for restarts in [false, true] {
      var scenario = try scenario(
        "flannel-iface",
        "config write-kubeconfig-mode 0640" + (restarts ? "\nconfig debug true" : ""))
      for host in scenario.cluster.hosts.map(\.name.rawValue) {
        let file = repository.appending(
          path: "Tests/Released/0.1-4621a412/nodes/flannel-iface/\(host)/config.yaml")
        try scenario.setConfigFile(
          of: host, to: String(contentsOf: file, encoding: .utf8) + "write-kubeconfig-mode: 416\n")
      }
      if restarts {
        #expect(
          try scenario.writtenConfig(on: "master-2")?["write-kubeconfig-mode"]?.joinedText == "0640"
        )
      } else {
        #expect(try scenario.plan().changedAddresses == [])
        #expect(try scenario.plan().warnings.count { $0.summary.contains("is 416") } == 2)
      }
    }
  }

  @Test("applies postponed config corrections only on the node being restarted")
  func correctsOnlyRestartedNode() throws {
    let scenario = try scenario("dns-names", "host-config master-2 debug true")
    #expect(
      try scenario.plan().changedAddresses == ["master-2/k3s-config", "master-2/k3s-service"])
  }
}
