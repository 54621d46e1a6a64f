import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("octal values in the templates of cluster.yaml")
struct OctalVariableTests {
  private func read(_ config: String) throws(Diagnostics) -> Inventory {
    try InventoryReader.read(
      folder: "inventory",
      reader: MemoryReader(files: [
        "inventory/hosts.yaml": "all: { hosts: { s1: } }\n",
        "inventory/group_vars/all.yaml": """
        mode: 0640
        indirect: "{{ mode }}"
        modes: { admin: [0644] }
        zone: 01
        settings: { write-kubeconfig-mode: "{{ mode }}" }
        """,
        "inventory/cluster.yaml": """
        cluster: home
        k3s:
          version: v1.31.12+k3s1
          servers: all
          token: { secret: k3s-token }
          server-config: \(config)
        """,
      ]))
  }

  @Test(
    "a templated file mode keeps its octal digits",
    arguments: [
      ("mode", "0640"), ("indirect", "0640"), ("modes.admin[0]", "0644"),
      ("hostvars['s1'].mode", "0640"), ("missing | default(mode)", "0640"),
      ("mode | string", "0640"),
    ])
  func mode(expression: String, expected: String) throws {
    let inventory = try read("{ write-kubeconfig-mode: \"{{ \(expression) }}\" }")
    #expect(inventory.cluster?.k3s.serverConfig["write-kubeconfig-mode"]?.scalarText == expected)
  }

  @Test("a file mode keeps its octal digits inside a templated mapping")
  func mapping() throws {
    let inventory = try read("\"{{ settings }}\"")
    #expect(inventory.cluster?.k3s.serverConfig["write-kubeconfig-mode"]?.scalarText == "0640")
  }

  @Test(
    "a template renders an octal variable as 0640, but uses decimal for arithmetic and values below 8",
    arguments: [
      ("m-{{ mode }}", "m-0640"), ("{{ mode + 1 }}", "417"), ("{{ mode * 2 }}", "832"),
      ("z-{{ zone }}", "z-1"),
    ])
  func text(template: String, expected: String) throws {
    let inventory = try read("{ etcd-s3-folder: \"\(template)\" }")
    #expect(inventory.cluster?.k3s.serverConfig["etcd-s3-folder"]?.scalarText == expected)
  }

  @Test("rejects a file mode converted to decimal", arguments: ["416", "\"{{ mode | int }}\""])
  func decimal(value: String) {
    let error = #expect(throws: Diagnostics.self) {
      try read("{ write-kubeconfig-mode: \(value) }")
    }
    #expect(error?.all.map(\.remedy) == ["use \"0640\", in quotes"])
  }

  @Test(
    "accepts an octal file mode without a leading zero", arguments: ["600", "640", "644", "400"])
  func withoutZero(value: String) throws {
    _ = try read("{ write-kubeconfig-mode: \(value) }")
  }
}
