import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("bind-address and the endpoint")
struct BindAddressTests {
  private static let virtualIP: String = "{ address: 192.0.2.10 }"

  @Test(
    "warns if a server would not listen on the virtual IP",
    arguments: [
      (virtualIP, "{}", "{ bind-address: '{{ ansible_host }}' }", true),
      (virtualIP, "{ bind-address: '2001:db8::11' }", "{}", true),
      (virtualIP, "{ bind-address: 192.0.2.11 }", "{ bind-address: 0.0.0.0 }", false),
      (virtualIP, "{ bind-address: '::' }", "{}", false),
      ("192.0.2.10", "{ bind-address: 192.0.2.11 }", "{}", false),
    ])
  func warning(endpoint: String, config: String, hostConfig: String, warns: Bool) throws {
    let inventory = try InventoryReader.read(
      folder: "inventory",
      reader: MemoryReader(files: [
        "inventory/hosts.yaml": "all: { hosts: { s1: { ansible_host: 192.0.2.11 } } }\n",
        "inventory/group_vars/all.yaml": "k3s_config: \(hostConfig)\n",
        "inventory/cluster.yaml": """
        cluster: home
        k3s:
          version: v1.31.12+k3s1
          servers: all
          token: { secret: k3s-token }
          endpoint: \(endpoint)
          config: \(config)
        """,
      ]))
    let expected: String = "with bind-address, s1 does not serve the API on virtual IP 192.0.2.10"
    #expect(inventory.warnings.map(\.summary) == (warns ? [expected] : []))
  }
}
