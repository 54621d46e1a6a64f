import Testing

@testable import HelixLinode

@Suite("the label of a Linode firewall")
struct FirewallLabelTests {
  @Test("has no consecutive hyphens, which Linode refuses", arguments: ["a-b", "a--b", "a---b"])
  func hyphens(cluster: String) {
    #expect(PoolFirewall.label(of: cluster) == "helix-a-b")
  }
}
