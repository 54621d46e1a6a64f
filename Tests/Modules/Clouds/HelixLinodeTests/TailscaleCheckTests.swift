@testable import HelixApp
import HelixCluster
@testable import HelixLinode
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("the check that precedes the Tailscale recipe")
struct TailscaleCheckTests {
  /// Applies the role to one agent, as with `--limit`.
  private struct CheckOfAgent: ClusterOperation {
    func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
      -> [any Resource]
    {
      let call: RoleCall = RoleCall(
        role: TailscaleCheckRole.role.name, hosts: ["worker-1"], location: spec.name.location)
      return try TailscaleCheckRole.resources(for: call, inventory: inventory)
    }
  }

  private func refusals(
    server: String = "server", backend: String = "none", agent: String = "agent",
    cilium: String = "", ciliumStatus: Int = 0, settings: String = ""
  ) throws -> [Diagnostic] {
    var cluster: K3sCaseCluster = try K3sCaseCluster(
      "server master-1 \(server)\nagent worker-1 \(agent)\nserver-config flannel-backend \(backend)"
    )
    cluster.operation = CheckOfAgent()
    var observation: Observation = try cluster.observation { _, fact in
      ["cilium-for-tailscale": "", "tailscale-settings": settings][fact.rawValue]
    }
    let answer: FactAnswer = FactAnswer(status: ciliumStatus, output: cilium)
    observation.merge(Observation(hosts: ["master-1": .answered(["cilium-for-tailscale": answer])]))
    return try planCluster(cluster, observation).refusals
  }

  @Test(
    "prints the Helm values that Cilium lacks",
    arguments: [
      ("tunnel", "", "MTU=1280"), ("tunnel", "0", "MTU=1280"),
      ("native", "1280", "routingMode=tunnel, autoDirectNodeRoutes=false"),
      ("native", "", "routingMode=tunnel, autoDirectNodeRoutes=false, MTU=1280"),
    ])
  func missingValues(mode: String, mtu: String, values: String) throws {
    let found: [Diagnostic] = try refusals(cilium: ciliumRows(routingMode: mode, mtu: mtu))
    #expect(found.map { $0.remedy?.text.hasPrefix("set \(values) in Cilium's") } == [true])
  }

  @Test("accepts any explicit MTU, flannel, another network plugin and a new cluster")
  func acceptedNetworks() throws {
    for mtu in ["1280", "1500"] { #expect(try refusals(cilium: ciliumRows(mtu: mtu)).isEmpty) }
    #expect(try refusals(server: "stopped-server", backend: "vxlan").isEmpty)
    #expect(try refusals().isEmpty)
    #expect(try refusals(server: "fresh", agent: "fresh", ciliumStatus: 1).isEmpty)
  }

  @Test("unreadable settings of Cilium are no permission", arguments: ["server", "stopped-server"])
  func unreadableSettings(server: String) throws {
    #expect(
      try refusals(server: server, ciliumStatus: 1).map(\.summary) == [
        "cannot check whether Tailscale would change the pod network"
      ])
  }

  @Test(
    "refuses a node that is reached through Tailscale",
    arguments: ["100.64.0.7", "fd7a:115c:a1e0::7", "worker-1.example.ts.net"])
  func tailscaleAddress(address: String) throws {
    #expect(
      try refusals(agent: "agent at=\(address)").map(\.summary) == [
        "worker-1 has the Tailscale address \(address) in the inventory"
      ])
  }

  @Test("refuses to reset Tailscale settings other than the recipe's own")
  func existingSettings() throws {
    let route: String = "AdvertiseRoutes:[192.0.2.0/24]"
    #expect(
      try refusals(settings: "RunSSH:true\n\(route)\n").map(\.summary) == [
        "worker-1 would lose Tailscale settings: RunSSH:true, \(route)"
      ])
    #expect(try refusals(settings: "AdvertiseTags:[tag:k3s-node]\n\(route)\n").isEmpty)
  }
}
