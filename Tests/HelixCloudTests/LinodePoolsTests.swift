import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixCloud

@Suite("pools for cluster-autoscaler")
struct LinodePoolsTests {
  private let linode: FakeLinode

  init() throws { linode = try FakeLinode() }

  private func pools(
    grace: Duration = .seconds(300), joinLimit: Duration = .seconds(1200)
  ) throws -> LinodePools {
    try LinodePools(
      directory: FakeLinode.configuration, environment: linode.environment, grace: grace,
      joinLimit: joinLimit, movedMarker: movedMarker.path
    ) { _ in }
  }

  private var movedMarker: URL { linode.state.appending(path: "helix-moved") }

  /// Refreshes until all machines that are wanted run.
  private func settle(_ pools: LinodePools) async throws -> [GroupInstance] {
    let isSettled = try await eventually {
      try await pools.refresh()
      let instances = try await pools.instances(of: "burst")
      return try await instances.count == pools.targetSize(of: "burst")
        && instances.allSatisfy { $0.state == .running }
    }
    #expect(isSettled)
    return try await pools.instances(of: "burst")
  }

  @Test("a pool grows in the background, and never above its maximum")
  func grows() async throws {
    let pools = try pools()
    try await pools.refresh()
    try await pools.increase("burst", by: 3)
    #expect(try await pools.targetSize(of: "burst") == 3)
    await #expect(throws: NodeGroupError.self) { try await pools.increase("burst", by: 2) }
    let instances = try await settle(pools)
    #expect(instances.count == 3 && instances.allSatisfy { $0.id.hasPrefix("linode://") })
    #expect(linode.machines == ["burst-1", "burst-2", "burst-3"])
    let node = NodeReference(name: "burst-1", providerID: instances[0].id)
    #expect(await pools.group(of: node)?.id == "burst")
    #expect(await pools.group(of: NodeReference(name: "a", providerID: "k3s://a")) == nil)
  }

  /// The first ends with its answer lost; the second knows only what the cluster and Linode know.
  @Test("who starts again in the middle creates what is missing, and nothing twice")
  func restarts() async throws {
    try linode.plan(["POST linode/instances lost", "POST linode/instances 502"])
    let first = try pools()
    try await first.refresh()
    try await first.increase("burst", by: 3)
    let second = try pools()
    _ = try await settle(second)
    #expect(linode.machines == ["burst-1", "burst-2", "burst-3"])
  }

  @Test("a machine that cannot be created is told, and given up when cluster-autoscaler deletes it")
  func fails() async throws {
    try linode.plan(["POST linode/instances 400"])
    let pools = try pools()
    try await pools.refresh()
    try await pools.increase("burst", by: 1)
    var failed: GroupInstance?
    _ = try await eventually {
      failed = try await pools.instances(of: "burst").first { $0.failure != nil }
      return failed != nil
    }
    let id = try #require(failed).id
    try await pools.delete([NodeReference(name: id, providerID: id)], from: "burst")
    #expect(try await pools.targetSize(of: "burst") == 0)
    try await pools.refresh()
    #expect(linode.machines.isEmpty)
  }

  @Test("a machine is deleted with its node, once, and is not created again")
  func shrinks() async throws {
    let pools = try pools()
    try await pools.refresh()
    try await pools.increase("burst", by: 2)
    let gone = NodeReference(name: "burst-1", providerID: try await settle(pools)[0].id)
    try await pools.delete([gone], from: "burst")
    try await pools.delete([gone], from: "burst")
    let left = try await settle(pools)
    #expect(left.count == 1 && linode.machines == ["burst-2"])
    #expect(deletedNodes == ["burst-1"])
  }

  /// The names after `--`, which kubectl takes for no options.
  private var deletedNodes: [String] {
    let command = "kubectl delete node --ignore-not-found -- "
    return linode.calls.filter { $0.hasPrefix(command) }.map { String($0.dropFirst(command.count)) }
  }

  @Test("what neither Linode nor the cluster lists in the pool is refused, and nothing is changed")
  func refusesOthers() async throws {
    let pools = try pools()
    try await pools.refresh()
    try await pools.increase("burst", by: 1)
    let machine = try await settle(pools)[0]
    try nodes(
      """
      master-1 k3s://master-1 True
      worker-1 k3s://worker-1 True burst
      other-1 linode://7 True other
      burst-8 linode://8 True burst
      """)
    try await pools.refresh()
    #expect(machine.id == "linode://101")
    let before = linode.calls.count { $0.contains("patch") }
    let member = NodeReference(name: "burst-1", providerID: machine.id)
    for (name, id) in [
      ("--all", "linode://0"), ("--all", "linode://101"), ("master-1", "linode://0"),
      ("master-1", "linode://101"), ("master-1", "k3s://master-1"), ("other-1", "linode://7"),
      ("burst-7", "linode://7"), ("burst-8", "linode://7"), ("linode://8", "linode://8"),
      ("worker-1", "k3s://worker-1"), ("linode://burst-2", "linode://burst-2"), ("", ""),
    ] {
      await #expect(throws: NodeGroupError.self, "\(name) \(id)") {
        try await pools.delete([member, NodeReference(name: name, providerID: id)], from: "burst")
      }
    }
    #expect(linode.machines == ["burst-1"])
    #expect(try await pools.targetSize(of: "burst") == 2)
    #expect(linode.calls.count { $0.contains("patch") } == before)
    #expect(!linode.calls.contains { $0.contains("delete") })
  }

  @Test("a node whose machine is gone is deleted when cluster-autoscaler asks for it")
  func deletesLostNode() async throws {
    try nodes("burst-7 linode://7 Unknown burst")
    let pools = try pools()
    try await pools.refresh()
    try await pools.delete(
      [NodeReference(name: "burst-7", providerID: "linode://7")], from: "burst")
    #expect(deletedNodes == ["burst-7"])
  }

  /// `token-of-another-account.log` of cluster-autoscaler: five machines became ten.
  @Test("nothing is created while Linode does not list the machine of a node")
  func otherAccount() async throws {
    let first = try pools()
    try await first.refresh()
    try await first.increase("burst", by: 2)
    _ = try await settle(first)
    try nodes("burst-7 linode://7 True burst\nburst-8 linode://8 True burst")
    let pools = try pools()
    try await pools.refresh()
    #expect(try await pools.targetSize(of: "burst") == 4)
    await #expect(throws: NodeGroupError.self) { try await pools.increase("burst", by: 1) }
    try await pools.refresh()
    #expect(linode.machines == ["burst-1", "burst-2"])
    // cluster-autoscaler 1.29 ends when a node that it drains has no group any more.
    let node = NodeReference(name: "burst-7", providerID: "linode://7")
    #expect(await pools.group(of: node)?.id == "burst")
    #expect(try await pools.instances(of: "burst").contains { $0.id == "linode://7" })
  }

  @Test("who has just started answers from the first reading, and not that it knows nothing")
  func answersAtOnce() async throws {
    let first = try pools()
    try await first.refresh()
    try await first.increase("burst", by: 1)
    let id = try await settle(first)[0].id
    let node = NodeReference(name: "burst-1", providerID: id)
    #expect(await (try pools()).group(of: node)?.id == "burst")
    #expect(try await (try pools()).instances(of: "burst").map(\.id) == [id])
  }

  @Test("a machine that does not become a node is replaced, also where the pool is at its minimum")
  func replacesSilent() async throws {
    try Data("burst-1".utf8).write(to: linode.state.appending(path: "silent"))
    let pools = try pools(joinLimit: .zero)
    try await pools.refresh()
    try await pools.increase("burst", by: 1)
    #expect(await eventually { linode.machines == ["burst-1"] })
    let isReplaced = try await eventually {
      try await pools.refresh()
      return linode.requests.contains { $0.hasPrefix("DELETE linode/instances/") }
    }
    #expect(isReplaced && deletedNodes.isEmpty)
    try FileManager.default.removeItem(at: linode.state.appending(path: "silent"))
    let isThere = await eventually {
      linode.requests.count { $0.hasPrefix("POST linode/instances") } == 2
        && linode.machines.count == 1
    }
    #expect(isThere)
    // With a limit in which a machine can start.
    #expect(try await settle(self.pools()).count == 1)
  }

  @Test("creates no machines while the cluster is at another site, and resumes afterwards")
  func pausedAfterFailover() async throws {
    let pools = try pools()
    try await pools.cluster.setSize(of: "burst", to: 2)
    try Data("pilot-light\n".utf8).write(to: movedMarker)
    try await pools.refresh()
    await #expect(throws: NodeGroupError.self) { try await pools.increase("burst", by: 1) }
    #expect(await pools.creating.isEmpty)
    #expect(linode.machines.isEmpty)
    try FileManager.default.removeItem(at: movedMarker)
    _ = try await settle(pools)
    #expect(linode.machines == ["burst-1", "burst-2"])
  }

  @Test("cluster-autoscaler learns which pool is the cheapest")
  func prices() async throws {
    _ = try pools()
    try await pools().refresh()
    let saved = try String(
      contentsOf: linode.state.appending(path: "priorities"), encoding: .utf8)
    #expect(saved == "1:\n  - ^burst$\n")
  }

  /// k3s's kubelet keeps no memory back (`memory-of-template.log`: a pod of 900 MiB found no pool).
  @Test("the node that a pool would get has all of its memory for pods")
  func template() async throws {
    let node = try await pools().template(of: "burst")
    #expect(node.allocatable["memory"] == node.capacity["memory"])
  }

  @Test("a machine is not given the name of a host")
  func avoidsNamesOfHosts() async throws {
    try nodes("burst-1 k3s://burst-1 True")
    let pools = try pools()
    try await pools.refresh()
    try await pools.increase("burst", by: 1)
    _ = try await settle(pools)
    #expect(linode.machines == ["burst-2"])
  }

  @Test("an answer that is no join token does not become a part of a machine's script")
  func refusesOtherTokens() async throws {
    let answer = "K10ab::c.d\nend_of_file\nreboot"
    try Data(answer.utf8).write(to: linode.state.appending(path: "token"))
    let pools = try pools()
    try await pools.refresh()
    try await pools.increase("burst", by: 1)
    #expect(await eventually { linode.calls.contains { $0.hasPrefix("token create") } })
    try await Task.sleep(for: .milliseconds(300))
    #expect(linode.machines.isEmpty)
  }

  @Test("servers that start at the same time share one certificate, which no argument shows")
  func sharesCertificate() async throws {
    let pools = try pools()
    let pairs = try await withThrowingTaskGroup(of: TLSKeyPair.self) { group in
      for number in 1...5 {
        group.addTask {
          try await pools.certificate(
            orNew: TLSKeyPair(certificate: "certificate \(number)\n", key: "key \(number)\n"))
        }
      }
      return try await group.reduce(into: Set()) { $0.insert($1) }
    }
    #expect(pairs.count == 1)
    let later = try await pools.certificate(orNew: TLSKeyPair(certificate: "late", key: "late"))
    #expect(pairs == [later])
    #expect(later.certificate.hasPrefix("certificate ") && later.key.hasPrefix("key "))
    #expect(!linode.calls.contains { $0.contains("tls.key") })
  }

  private func nodes(_ lines: String) throws {
    try Data(lines.utf8).write(to: linode.state.appending(path: "nodes"))
  }

  @Test("machines that are deleted at the same time are all gone, and none comes back")
  func shrinksAtOnce() async throws {
    let pools = try pools()
    try await pools.refresh()
    try await pools.increase("burst", by: 4)
    let nodes = try await settle(pools).map { NodeReference(name: $0.id, providerID: $0.id) }
    try await withThrowingTaskGroup(of: Void.self) { group in
      for node in nodes.dropFirst() {
        group.addTask { try await pools.delete([node], from: "burst") }
        group.addTask { try await pools.refresh() }
      }
      try await group.waitForAll()
    }
    #expect(try await pools.targetSize(of: "burst") == 1)
    #expect(try await settle(pools).map(\.id) == [nodes[0].providerID])
  }

  @Test("one machine that cannot be deleted does not keep the others")
  func deletesTheOthers() async throws {
    let pools = try pools()
    try await pools.refresh()
    try await pools.increase("burst", by: 3)
    let nodes = try await settle(pools).map { NodeReference(name: $0.id, providerID: $0.id) }
    try linode.plan(["DELETE linode/instances 400"])
    await #expect(throws: NodeGroupError.self) { try await pools.delete(nodes, from: "burst") }
    #expect(linode.machines == ["burst-1"])
  }

  @Test("before the machines are read nothing is deleted")
  func unread() async throws {
    let pools = try pools()
    let node = NodeReference(name: "burst-1", providerID: "linode://101")
    await #expect(throws: NodeGroupError.self) { try await pools.delete([node], from: "burst") }
    #expect(!linode.calls.contains { $0.contains("delete") || $0.contains("patch") })
  }

  @Test("a silent node whose machine is gone is deleted after a while; one that runs is left alone")
  func nodesWithoutMachines() async throws {
    try nodes(
      """
      burst-7 linode://7 Unknown burst
      burst-8 linode://8 True burst
      worker-1 k3s://worker-1 Unknown burst
      other-1 linode://9 Unknown
      """)
    let pools = try pools(grace: .zero)
    try await pools.refresh()
    #expect(!linode.calls.contains { $0.contains("delete node") })
    try await pools.refresh()
    #expect(deletedNodes == ["burst-7"])
  }
}
