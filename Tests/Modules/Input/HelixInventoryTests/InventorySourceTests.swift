import HelixModel
import Testing

@testable import HelixInventory

@Suite("The location of an inventory")
struct InventorySourceTests {
  private static let yaml = "all:\n  hosts:\n    node-1:\n"
  private static let ini = "\u{FEFF}[servers]\nnode-1\n"
  private static let object = "apiVersion: v1\nkind: Namespace\nmetadata: { name: shop }\n"
  private static let cluster = """
    cluster: home
    k3s: { version: v1.29.1+k3s2, servers: all, token: { secret: k3s-token } }
    secrets: { files: [secrets/a.sops.yaml, /b.sops.yaml], identity: ~/.age.key }
    manifests: { files: [manifests] }
    """

  @Test(
    "reads an inventory directory or hosts file with its group_vars",
    arguments: [
      ("inventory", "inventory/inventory.yml", yaml), (".", "./inventory.yaml", yaml),
      ("inventory", "inventory/inventory.ini", ini), ("inventory/", "inventory/inventory", ini),
      ("a/machines.ini", "a/machines.ini", ini), ("./site.yml", "./site.yml", yaml),
      ("a/machines", "a/machines", ini),
    ])
  func readsDirectoryOrFile(named: String, file: String, text: String) throws {
    let folder = file.split(separator: "/").dropLast().joined(separator: "/")
    let reader = MemoryReader(files: [
      file: text, "\(folder)/group_vars/all.yml": "\u{FEFF}zone: cellar\n",
    ])
    let inventory = try InventoryReader.read(folder: named, reader: reader)
    #expect(inventory.hosts.map(\.name) == ["node-1"])
    #expect(inventory.host("node-1")?.variables["zone"]?.text == "cellar")
  }

  @Test("reads hosts.yaml when inventory.yml also exists")
  func readsHostsYAML() throws {
    let reader = MemoryReader(files: [
      "inventory/hosts.yaml": Self.yaml, "inventory/inventory.yml": "all: {}",
    ])
    let inventory = try InventoryReader.read(folder: "inventory", reader: reader)
    #expect(inventory.hosts.count == 1)
  }

  @Test(
    "resolves paths in cluster.yaml against the inventory's parent directory",
    arguments: [
      ("inventory", "inventory", ""), ("second/inventory", "second/inventory", "second/"),
      ("second/inventory/hosts.yaml", "second/inventory", "second/"), (".", ".", ""),
      ("/srv/inventory", "/srv/inventory", "/srv/"), ("..", "..", "../../"),
      ("../inventory", "../inventory", "../"),
    ])
  func resolvesRelativePaths(named: String, folder: String, above: String) throws {
    let reader = MemoryReader(files: [
      "\(folder)/hosts.yaml": Self.yaml, "\(folder)/cluster.yaml": Self.cluster,
      "\(above)manifests/shop.yaml": Self.object,
    ])
    let inventory = try InventoryReader.read(folder: named, reader: reader)
    #expect(
      inventory.cluster?.manifests?.objects.map(\.location.file) == [
        "\(above)manifests/shop.yaml"
      ])
    for secrets in [
      inventory.cluster?.secrets, try InventoryReader.secrets(folder: named, reader: reader),
    ] {
      #expect(secrets?.files.map(\.value) == ["\(above)secrets/a.sops.yaml", "/b.sops.yaml"])
      #expect(secrets?.identity?.value == "~/.age.key")
    }
  }
}
