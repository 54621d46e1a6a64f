@testable import HelixAWS
import HelixApp
import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixFailover

@Suite("k3s.files on a failover target")
struct TargetFilesTests {
  private struct SecretsOfSize: SecretStore {
    let size: Int

    func value(of name: SecretName) throws -> SecretValue {
      SecretValue(String(repeating: "x", count: size))
    }
  }

  private let folder: ScratchFolder
  private let home: Inventory
  private let target: FailoverTarget

  init() throws {
    let folder = try ScratchFolder()
    try folder.write("policy", to: "files/audit.yaml")
    try folder.write(
      "servers: { hosts: { a: { ansible_host: 192.0.2.11 } } }", to: "inventory/hosts.yaml")
    try folder.write(
      """
      cluster: home
      k3s:
        version: v1.31.12+k3s1
        servers: servers
        token: { secret: token }
        config: { protect-kernel-defaults: "{{ helix_place is not defined }}" }
        files:
          - { path: /etc/audit.yaml, role: server, source: files/audit.yaml }
          - { path: /etc/key, role: all, content: { secret: key } }
      """, to: "inventory/cluster.yaml")
    let location = SourceLocation(file: "aws.yaml")
    var pilot = AWSSpec.Target(
      name: Located("pilot", at: location), region: Located("eu-central-1", at: location),
      instanceType: Located("t3.large", at: location), servers: 1, agents: 0)
    pilot.autoscale = 0...2
    var inventory = try Self.read(folder.file("inventory"))
    inventory.aws = AWSSpec(targets: [pilot])
    self.folder = folder
    home = inventory
    target = try FailoverTarget("pilot", in: inventory)
  }

  private static func read(_ path: String) throws -> Inventory {
    try Project.inventory(path, reader: DiskSourceReader())
  }

  @Test("installs the files on the first server, and disables protect-kernel-defaults there")
  func firstServer() throws {
    let file = TargetHostsFile("pilot", beside: home)
    try file.write([target.exampleServer], for: .failover)
    let inventory = try Self.read(file.path)
    let spec = try #require(inventory.cluster)
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    #expect(cluster.files(of: .server).map(\.content.displayText) == ["policy", "‹secret key›"])
    #expect(cluster.serverSettings.words(of: "protect-kernel-defaults") == ["false"])
    let addresses = try InstallFirstServer().resources(for: spec, in: inventory).map { $0.address }
    #expect(addresses.contains(ResourceAddress(host: "pilot-server-1", kind: "k3s-files")))
  }

  @Test("Git ignores a new hosts file, and a committed one does not stop a failover")
  func committedHostsFile() throws {
    let file = TargetHostsFile("pilot", beside: home)
    #expect(try run("git", ["-C", folder.path, "init", "-q"]).status == 0)
    try file.write([target.exampleServer], for: .failover)
    #expect(try run("git", ["-C", folder.path, "check-ignore", file.path]).status == 0)
    #expect(try run("git", ["-C", folder.path, "add", "-f", file.path]).status == 0)
    try file.write([target.exampleServer], for: .failover)
  }

  @Test("reports a join script whose encoded secret files exceed the limit of Secrets Manager")
  func joinScriptSize() throws {
    let group = try #require(ElasticGroup(target))
    #expect(group.joinScriptError(home, SecretsOfSize(size: 30_000)) == nil)
    #expect(group.joinScriptError(home, SecretsOfSize(size: 49_000)) != nil)
  }
}
