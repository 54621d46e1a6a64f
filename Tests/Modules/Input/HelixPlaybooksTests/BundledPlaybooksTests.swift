import Foundation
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
    let reader = FolderReader(root: releasedExample)
    let plays = try PlaybookReader(
      inventory: Self.inventory(), catalogue: .sample, sources: reader
    ).read(["playbooks/site.yaml"]).plays
    try expectRecorded(dump(plays), at: fixtures.appending(path: "own/expected.txt"))
  }

  @Test("the example project's playbooks target every host in its inventory")
  func targetsReleasedInventory() throws {
    let reader = FolderReader(root: releasedExample)
    let inventory = try InventoryReader.read(folder: "inventory", reader: reader)
    let plays = try PlaybookReader(
      inventory: inventory, catalogue: .sample, sources: reader
    ).read(["playbooks/site.yaml"]).plays
    #expect(plays.map(\.hosts) == [inventory.hosts.map(\.name), inventory.hosts.map(\.name)])
  }

  @Test(
    "a copy of the released raspberry-pi.yaml disables swap natively, and delegates its second play"
  )
  func raspberryPi() throws {
    let plays = try PlaybookReader(
      inventory: Self.inventory(), catalogue: .sample, sources: FolderReader(root: repository)
    ).read(["Tests/Released/0.2-ab208e9d/playbooks/raspberry-pi.yaml"]).plays
    let text = dump(plays)
    #expect(text.contains("worker-1 ansible.posix.mount \"Disable swap\""), "\(text)")
    #expect(text.contains("ansible-playbook, play 1:"), "\(text)")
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
