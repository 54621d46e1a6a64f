import Foundation
@testable import HelixApp
import HelixInventory
import HelixModel
import HelixPlaybooks
import HelixSpec
import TestSupport
import Testing

@Suite("Bundled playbooks")
struct BundledPlaybooksTests {
  @Test("the example project's playbooks produce the expected module and role calls")
  func calls() throws {
    let reader = FolderReader(root: repository)
    let plays = try PlaybookReader(
      inventory: Self.inventory(), catalogue: Catalogue.core.specs, sources: reader
    ).read(["playbooks/site.yaml"]).plays
    try expectRecorded(dump(plays), at: fixtures.appending(path: "own/expected.txt"))
  }

  @Test("the example project's playbooks target every host in its inventory")
  func targetsExampleInventory() throws {
    let reader = FolderReader(root: repository)
    let inventory = try InventoryReader.read(folder: "inventory", reader: reader)
    let plays = try PlaybookReader(
      inventory: inventory, catalogue: Catalogue.core.specs, sources: reader
    ).read(["playbooks/site.yaml"]).plays
    #expect(
      plays.map(\.hosts) == [
        inventory.hosts.map(\.name), inventory.hosts.map(\.name), inventory.cluster?.k3s.servers,
      ])
  }

  @Test(
    "the Ansible-compatible playbooks pass ansible-playbook --syntax-check",
    .enabled(if: Ansible.isUsable, Ansible.reason),
    arguments: ["prepare.yaml"])
  func syntax(playbook: String) throws {
    let path = repository.appending(path: "playbooks/\(playbook)").path
    let check = try run(
      "ansible-playbook", ["--inventory", "k3s_cluster,", "--syntax-check", path])
    #expect(check.status == 0, "\(check.all)")
  }

  /// Returns an inventory with one server and one agent, in the groups that the playbooks target.
  private static func inventory() -> Inventory {
    let place = SourceLocation(file: "hosts.yaml", line: 1, column: 1)
    let hosts = [("master-1", "master"), ("worker-1", "worker")].map { name, group in
      Host(
        name: HostName(name), connection: Connection(address: name, become: .root),
        groups: ["all", "k3s_cluster", group], variables: Mapping(), location: place)
    }
    return Inventory(
      hosts: hosts,
      groups: [
        Group(name: "all", children: ["k3s_cluster"]),
        Group(name: "k3s_cluster", children: ["master", "worker"]),
        Group(name: "master", hosts: ["master-1"]), Group(name: "worker", hosts: ["worker-1"]),
      ])
  }
}
