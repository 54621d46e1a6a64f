import Testing

@testable import HelixLinode

@Suite("the label of a Linode firewall")
struct FirewallLabelTests {
  @Test(
    "collapses consecutive hyphens, because Linode rejects them",
    arguments: ["a-b", "a--b", "a---b"])
  func collapsesHyphens(cluster: String) {
    #expect(PoolFirewall.label(of: cluster) == "helix-a-b")
  }
}
