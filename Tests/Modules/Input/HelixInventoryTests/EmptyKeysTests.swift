import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("Keys without a value")
struct EmptyKeysTests {
  private func read(_ rest: String, and others: [String: String] = [:]) throws -> Inventory {
    let files = [
      "inventory/hosts.yaml": "all: { hosts: { one: { ansible_host: 192.0.2.1 } } }",
      "inventory/cluster.yaml": """
      cluster: home
      k3s:
        version: v1.29.4+k3s1
        servers: one
        token: { secret: k3s-token }
      \(rest)
      """,
    ]
    return try InventoryReader.read(
      folder: "inventory", reader: MemoryReader(files: files.merging(others) { $1 }))
  }

  @Test("treats empty keys in cluster.yaml as absent", arguments: ["", "~", "null"])
  func cluster(empty: String) throws {
    let cluster = try #require(
      try read(
        """
          agents: \(empty)
          artifacts: { images: \(empty) }
        os-update: { drain: \(empty) }
        upgrade: { through: \(empty), plans: { agents: { drain: { timeout: \(empty) } } } }
        rollout: { checks: \(empty), hooks: { before: \(empty), after: { run: date, hosts: \(empty) } } }
        secrets: { files: \(empty) }
        manifests: { files: [], phases: \(empty) }
        """
      ).cluster)
    #expect(cluster.k3s.agents.isEmpty)
    #expect(cluster.k3s.images == nil)
    #expect(cluster.osUpdate?.drain != nil)
    #expect(cluster.upgrade?.agents.drain != nil)
    #expect(cluster.secrets?.files.isEmpty == true)
    #expect(cluster.rollout.checks.count == 0)
    #expect(cluster.rollout.before.count == 0)
    #expect(cluster.rollout.after.map(\.hosts) == [nil])
  }

  @Test("treats empty keys in aws.yaml and linode.yaml as absent")
  func clouds() throws {
    let inventory = try read(
      "",
      and: [
        "inventory/aws.yaml": """
        region: eu-central-1
        buckets:
        targets:
          a: { platform: ec2, snapshot-bucket: etcd, ports: , checks: , storage-classes: }
          b: { platform: ec2, snapshot-bucket: etcd, ports: [] }
        """,
        "inventory/linode.yaml": """
        token: { secret: linode }
        authorized-keys:
        pools: { burst: { type: g6-nanode-1, region: us-east, maximum: 1, taints: } }
        """,
      ])
    let aws = try #require(inventory.aws)
    #expect(aws.targets.map(\.ports) == [AWSSpec.Target.defaultPorts, []])
    #expect(aws.targets[0].storageClasses == AWSSpec.Target.defaultStorageClasses)
    #expect(aws.targets[0].checks.isEmpty && aws.buckets.isEmpty)
    #expect(inventory.linode?.authorizedKeys == [])
    #expect(inventory.linode?.pools.first?.taints == [])
  }

  @Test("preserves empty keys in k3s.registries to avoid restarting k3s")
  func registries() throws {
    let k3s = try read("  registries: { mirrors: { docker.io: }, configs: }").cluster?.k3s
    #expect(k3s?.registries?.value.entries.map(\.key) == ["mirrors", "configs"])
  }
}
