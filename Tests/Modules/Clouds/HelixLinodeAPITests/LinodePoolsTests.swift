import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixLinodeAPI

@Suite("pools for cluster-autoscaler")
struct LinodePoolsTests {
  private let linode: FakeLinode

  init() throws { linode = try FakeLinode() }

  private func makePools(
    grace: Duration = .seconds(300), joinLimit: Duration = .seconds(1200)
  ) throws -> LinodePools {
    try LinodePools(
      directory: FakeLinode.configuration, environment: linode.environment, grace: grace,
      joinLimit: joinLimit, movedMarker: movedMarker.path
    ) { _ in }
  }

  private var movedMarker: URL { linode.state.appending(path: "helix-moved") }

  /// Refreshes until the pool has reached its target size and all its machines are running.
  private func waitForTargetSize(_ pools: LinodePools) async throws -> [GroupInstance] {
    let isSettled = try await eventually {
      try await pools.refresh()
      let instances = try await pools.instances(of: "burst")
      return try await instances.count == pools.targetSize(of: "burst")
        && instances.allSatisfy { $0.state == .running }
    }
    #expect(isSettled)
    return try await pools.instances(of: "burst")
  }

  @Test("scales a pool up in the background without exceeding its maximum")
  func scalesUp() async throws {
    let pools = try makePools()
    try await pools.refresh()
    try await pools.increase("burst", by: 3)
    #expect(try await pools.targetSize(of: "burst") == 3)
    await #expect(throws: NodeGroupError.self) { try await pools.increase("burst", by: 2) }
    let instances = try await waitForTargetSize(pools)
    #expect(instances.count == 3 && instances.allSatisfy { $0.id.hasPrefix("linode://") })
    #expect(linode.machines == ["burst-1", "burst-2", "burst-3"])
    let node = NodeReference(name: "burst-1", providerID: instances[0].id)
    #expect(await pools.group(of: node)?.id == "burst")
    #expect(await pools.group(of: NodeReference(name: "a", providerID: "k3s://a")) == nil)
  }

  /// Simulates a restart after a lost API response.
  ///
  /// The second process knows only the state stored in the cluster and at Linode.
  @Test("creates only the missing machines after a restart during scale-up")
  func restartDuringScaleUp() async throws {
    try linode.injectFaults(["POST linode/instances lost", "POST linode/instances 502"])
    let first = try makePools()
    try await first.refresh()
    try await first.increase("burst", by: 3)
    let second = try makePools()
    _ = try await waitForTargetSize(second)
    #expect(linode.machines == ["burst-1", "burst-2", "burst-3"])
  }

  @Test("lets cluster-autoscaler cancel a machine whose creation failed")
  func failedCreation() async throws {
    try linode.injectFaults(["POST linode/instances 400"])
    let pools = try makePools()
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

  @Test("scales a pool down without recreating the deleted machine")
  func scalesDown() async throws {
    let pools = try makePools()
    try await pools.refresh()
    try await pools.increase("burst", by: 2)
    let gone = NodeReference(name: "burst-1", providerID: try await waitForTargetSize(pools)[0].id)
    try await pools.delete([gone], from: "burst")
    try await pools.delete([gone], from: "burst")
    let left = try await waitForTargetSize(pools)
    #expect(left.count == 1 && linode.machines == ["burst-2"])
    #expect(deletedNodes == ["burst-1"])
  }

  /// The names of the nodes deleted with kubectl.
  ///
  /// Only names after `--` are matched, because kubectl could otherwise parse a name as an option.
  private var deletedNodes: [String] {
    let command = "kubectl delete node --ignore-not-found -- "
    return linode.k3sCalls.filter { $0.hasPrefix(command) }.map {
      String($0.dropFirst(command.count))
    }
  }

  @Test("rejects the whole deletion request if a node is not in the pool")
  func rejectsNonMembers() async throws {
    let pools = try makePools()
    try await pools.refresh()
    try await pools.increase("burst", by: 1)
    let machine = try await waitForTargetSize(pools)[0]
    try setNodes(
      """
      master-1 k3s://master-1 True
      worker-1 k3s://worker-1 True burst
      other-1 linode://7 True other
      burst-8 linode://8 True burst
      """)
    try await pools.refresh()
    #expect(machine.id == "linode://101")
    let before = linode.k3sCalls.count { $0.contains("patch") }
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
    #expect(linode.k3sCalls.count { $0.contains("patch") } == before)
    #expect(!linode.k3sCalls.contains { $0.contains("delete") })
  }

  @Test("deletes a node that has no machine when cluster-autoscaler requests it")
  func deletesOrphanedNode() async throws {
    try setNodes("burst-7 linode://7 Unknown burst")
    let pools = try makePools()
    try await pools.refresh()
    try await pools.delete(
      [NodeReference(name: "burst-7", providerID: "linode://7")], from: "burst")
    #expect(deletedNodes == ["burst-7"])
  }

  /// Regression test: an API token for another account made cluster-autoscaler duplicate five existing machines.
  @Test("refuses to scale up while an existing node's machine is missing from the Linode API")
  func tokenForAnotherAccount() async throws {
    let first = try makePools()
    try await first.refresh()
    try await first.increase("burst", by: 2)
    _ = try await waitForTargetSize(first)
    try setNodes("burst-7 linode://7 True burst\nburst-8 linode://8 True burst")
    let pools = try makePools()
    try await pools.refresh()
    #expect(try await pools.targetSize(of: "burst") == 4)
    await #expect(throws: NodeGroupError.self) { try await pools.increase("burst", by: 1) }
    try await pools.refresh()
    #expect(linode.machines == ["burst-1", "burst-2"])
    // The node must keep its group. cluster-autoscaler 1.29 exits if a node loses its group during a drain.
    let node = NodeReference(name: "burst-7", providerID: "linode://7")
    #expect(await pools.group(of: node)?.id == "burst")
    #expect(try await pools.instances(of: "burst").contains { $0.id == "linode://7" })
  }

  @Test("loads the machine list before answering the first request after startup")
  func firstRequest() async throws {
    let first = try makePools()
    try await first.refresh()
    try await first.increase("burst", by: 1)
    let id = try await waitForTargetSize(first)[0].id
    let node = NodeReference(name: "burst-1", providerID: id)
    #expect(await (try makePools()).group(of: node)?.id == "burst")
    #expect(try await (try makePools()).instances(of: "burst").map(\.id) == [id])
  }

  @Test("replaces a machine that does not join the cluster, even at the pool's minimum size")
  func replacesUnjoinedMachine() async throws {
    try Data("burst-1".utf8).write(to: linode.state.appending(path: "silent"))
    let pools = try makePools(joinLimit: .zero)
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
    // Use the default join timeout, so that the replacement has time to start.
    #expect(try await waitForTargetSize(self.makePools()).count == 1)
  }

  @Test("pauses machine creation while another site is active")
  func pausedAfterFailover() async throws {
    let pools = try makePools()
    try await pools.cluster.set("burst", to: "2")
    try Data("pilot-light\n".utf8).write(to: movedMarker)
    try await pools.refresh()
    await #expect(throws: NodeGroupError.self) { try await pools.increase("burst", by: 1) }
    #expect(await pools.creationTasks.isEmpty)
    #expect(linode.machines.isEmpty)
    try FileManager.default.removeItem(at: movedMarker)
    _ = try await waitForTargetSize(pools)
    #expect(linode.machines == ["burst-1", "burst-2"])
  }

  @Test(
    "deletes no machine while another site is active, or the marker is unreadable",
    arguments: [true, false])
  func keepsMachinesWhilePaused(isReadable: Bool) async throws {
    try Data("burst-1".utf8).write(to: linode.state.appending(path: "silent"))
    let first = try makePools()
    try await first.increase("burst", by: 1)
    let id = try #require(try await waitForTargetSize(first).first).id
    if isReadable {
      try Data("pilot-light\n".utf8).write(to: movedMarker)
    } else {
      try FileManager.default.createDirectory(at: movedMarker, withIntermediateDirectories: false)
    }
    let pools = try makePools(joinLimit: .zero)
    for _ in 0..<3 { try await pools.refresh() }
    await #expect(throws: NodeGroupError.self) {
      try await pools.delete([NodeReference(name: "burst-1", providerID: id)], from: "burst")
    }
    #expect(linode.machines == ["burst-1"])
  }

  @Test("keeps a powered-off machine until it has had time to rejoin", arguments: [true, false])
  func keepsPoweredOffMachine(hasNode: Bool) async throws {
    // A machine that had joined would be replaced, and `expired` would delete its replacement.
    try Data("burst-1".utf8).write(to: linode.state.appending(path: "silent"))
    let pools = try makePools()
    try await pools.increase("burst", by: 1)
    let id = try #require(try await waitForTargetSize(pools).first).id
    let node = NodeReference(name: "burst-1", providerID: id)
    try await pools.client.power(.shutdown, machine: 101)
    if hasNode { try setNodes("burst-1 \(id) Unknown burst") }
    let expired = try makePools(joinLimit: .zero)
    for _ in 0..<3 { try await expired.refresh() }
    await #expect(throws: NodeGroupError.self) { try await expired.delete([node], from: "burst") }
    try #require(!linode.requests.contains { $0.hasPrefix("DELETE") })

    try await pools.refresh()
    try await pools.client.power(.boot, machine: 101)
    _ = try await waitForTargetSize(pools)
    await #expect(throws: NodeGroupError.self) { try await pools.delete([node], from: "burst") }
    try await expired.refresh()
    try await expired.delete([node], from: "burst")
    #expect(linode.requests.contains { $0.hasPrefix("DELETE") })
  }

  @Test(
    "a powered-off machine without a node counts towards the maximum only if it never joined",
    arguments: [true, false])
  func sizeWithPoweredOffMachine(hasJoined: Bool) async throws {
    try Data("burst-1".utf8).write(to: linode.state.appending(path: "silent"))
    let pools = try makePools()
    try await pools.increase("burst", by: 1)
    let id = try #require(try await waitForTargetSize(pools).first).id
    if hasJoined { try setNodes("burst-1 \(id) True burst") }
    try await pools.refresh()
    try await pools.client.power(.shutdown, machine: 101)
    try setNodes("")
    try await pools.saveSize(0, of: pools.pool("burst"))
    try await pools.refresh()
    await #expect(throws: NodeGroupError.self) {
      try await pools.delete([NodeReference(name: "burst-1", providerID: id)], from: "burst")
    }
    try #require(try await pools.targetSize(of: "burst") == (hasJoined ? 0 : 1))
    guard hasJoined else { return }
    try await pools.increase("burst", by: 4)
    _ = try await waitForTargetSize(pools)
    #expect(linode.machines == ["burst-1", "burst-2", "burst-3", "burst-4", "burst-5"])
  }

  @Test("keeps a machine that has volumes and no ready node", arguments: [true, false])
  func keepsMachineWithVolumes(hasNode: Bool) async throws {
    let volumes = linode.state.appending(path: "volumes")
    try Data("worker-1 burst-1".utf8).write(to: volumes)
    try Data("burst-1".utf8).write(to: linode.state.appending(path: "silent"))
    let first = try makePools()
    try await first.increase("burst", by: 1)
    let id = try #require(try await waitForTargetSize(first).first).id
    let node = NodeReference(name: "burst-1", providerID: id)
    if hasNode { try setNodes("burst-1 \(id) Unknown burst") }
    let pools = try makePools(joinLimit: .zero)
    for _ in 0..<3 { try await pools.refresh() }
    await #expect(throws: NodeGroupError.self) { try await pools.delete([node], from: "burst") }
    try #require(!linode.requests.contains { $0.hasPrefix("DELETE") })

    try Data("burst-10".utf8).write(to: volumes)
    try await pools.delete([node], from: "burst")
    #expect(linode.requests.contains { $0.hasPrefix("DELETE") })
  }

  @Test(
    "keeps a ready node out of scale-down until its volumes are deleted", arguments: [true, false])
  func keepsReadyNodeWithVolumes(isAnnotatedByUser: Bool) async throws {
    let key = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
    let annotations = linode.state.appending(path: "annotations-burst-1")
    try JSONEncoder().encode(isAnnotatedByUser ? [key: "true"] : [:]).write(to: annotations)
    let isAnnotated = {
      try String(contentsOf: annotations, encoding: .utf8).contains("scale-down-disabled")
    }
    let pools = try makePools()
    try await pools.increase("burst", by: 1)
    let node = NodeReference(name: "burst-1", providerID: try await waitForTargetSize(pools)[0].id)
    let volumes = linode.state.appending(path: "volumes")
    try Data("burst-1".utf8).write(to: volumes)
    await #expect(throws: NodeGroupError.self) { try await pools.delete([node], from: "burst") }
    try await pools.refresh()
    #expect(try isAnnotated())
    #expect(linode.machines == ["burst-1"])

    try Data().write(to: volumes)
    try await pools.refresh()
    #expect(try isAnnotated() == isAnnotatedByUser)
  }

  @Test("keeps a machine whose node and volumes a restore has dropped", arguments: [true, false])
  func keepsMachineAfterRestore(isRestarted: Bool) async throws {
    let first = try makePools()
    try await first.increase("burst", by: 1)
    let id = try await waitForTargetSize(first)[0].id
    if isRestarted {
      // The snapshot is older than the machine, so its join history lacks it.
      try await first.cluster.set(PoolRecord.joinHistoryKey, to: nil)
      linode.kill()
      let file = linode.state.appending(path: "state.json")
      try String(contentsOf: file, encoding: .utf8)
        .replacingOccurrences(of: #""created": "20"#, with: #""created": "19"#)
        .write(to: file, atomically: true, encoding: .utf8)
      try linode.start()
    }
    let pools = try makePools(joinLimit: .zero)
    if !isRestarted { try await pools.refresh() }
    try Data("burst-1".utf8).write(to: linode.state.appending(path: "silent"))
    for _ in 0..<2 { try await pools.refresh() }
    await #expect(throws: NodeGroupError.self) {
      try await pools.delete([NodeReference(name: id, providerID: id)], from: "burst")
    }
    #expect(!linode.requests.contains { $0.hasPrefix("DELETE") })
  }

  @Test("kubectl bypasses the service's proxy")
  func bypassesProxy() async throws {
    let environment = linode.environment.merging(["HTTPS_PROXY": linode.address]) { $1 }
    #expect(try await PoolKubernetesClient(environment: environment).nodes().isEmpty)
  }

  @Test("saves price-based pool priorities for cluster-autoscaler")
  func savesPriorities() async throws {
    _ = try makePools()
    try await makePools().refresh()
    let saved = try String(
      contentsOf: linode.state.appending(path: "priorities"), encoding: .utf8)
    #expect(saved == "1:\n  - ^burst$\n")
  }

  @Test("subtracts the kubelet's reservation from the memory in a pool's node template")
  func templateMemory() async throws {
    let node = try await makePools().template(of: "burst")
    #expect(node.capacity["memory"] == "962Mi" && node.allocatable["memory"] == "462Mi")
  }

  @Test("does not give a new machine the name of an existing node")
  func avoidsNamesOfHosts() async throws {
    try setNodes("burst-1 k3s://burst-1 True")
    let pools = try makePools()
    try await pools.refresh()
    try await pools.increase("burst", by: 1)
    _ = try await waitForTargetSize(pools)
    #expect(linode.machines == ["burst-2"])
  }

  @Test("creates no machine if k3s prints an invalid join token")
  func rejectsInvalidToken() async throws {
    let answer = "K10ab::c.d\nend_of_file\nreboot"
    try Data(answer.utf8).write(to: linode.state.appending(path: "token"))
    let pools = try makePools()
    try await pools.refresh()
    try await pools.increase("burst", by: 1)
    #expect(await eventually { linode.k3sCalls.contains { $0.hasPrefix("token create") } })
    try await Task.sleep(for: .milliseconds(300))
    #expect(linode.machines.isEmpty)
  }

  @Test("servers that start concurrently share one autoscaler TLS certificate")
  func sharesCertificate() async throws {
    let pools = try makePools()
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
    #expect(!linode.k3sCalls.contains { $0.contains("tls.key") })
  }

  private func setNodes(_ lines: String) throws {
    try Data(lines.utf8).write(to: linode.state.appending(path: "nodes"))
  }

  @Test("refreshing a pool during deletions does not recreate the deleted machines")
  func concurrentDeletion() async throws {
    let pools = try makePools()
    try await pools.refresh()
    try await pools.increase("burst", by: 4)
    let nodes = try await waitForTargetSize(pools).map {
      NodeReference(name: $0.id, providerID: $0.id)
    }
    try await withThrowingTaskGroup(of: Void.self) { group in
      for node in nodes.dropFirst() {
        group.addTask { try await pools.delete([node], from: "burst") }
        group.addTask { try await pools.refresh() }
      }
      try await group.waitForAll()
    }
    #expect(try await pools.targetSize(of: "burst") == 1)
    #expect(try await waitForTargetSize(pools).map(\.id) == [nodes[0].providerID])
  }

  @Test("deletes the remaining machines when one deletion fails")
  func continuesAfterFailedDeletion() async throws {
    let pools = try makePools()
    try await pools.refresh()
    try await pools.increase("burst", by: 3)
    let nodes = try await waitForTargetSize(pools).map {
      NodeReference(name: $0.id, providerID: $0.id)
    }
    try linode.injectFaults(["DELETE linode/instances 400"])
    await #expect(throws: NodeGroupError.self) { try await pools.delete(nodes, from: "burst") }
    #expect(linode.machines == ["burst-1"])
  }

  @Test("refuses to delete an unknown machine even before the machine list is first refreshed")
  func deletionBeforeRefresh() async throws {
    let pools = try makePools()
    let node = NodeReference(name: "burst-1", providerID: "linode://101")
    await #expect(throws: NodeGroupError.self) { try await pools.delete([node], from: "burst") }
    #expect(!linode.k3sCalls.contains { $0.contains("delete") || $0.contains("patch") })
  }

  @Test("deletes a NotReady node once its machine has been missing for the grace period")
  func nodesWithoutMachines() async throws {
    try setNodes(
      """
      burst-7 linode://7 Unknown burst
      burst-8 linode://8 True burst
      worker-1 k3s://worker-1 Unknown burst
      other-1 linode://9 Unknown
      """)
    let pools = try makePools(grace: .zero)
    try await pools.refresh()
    #expect(!linode.k3sCalls.contains { $0.contains("delete node") })
    try await pools.refresh()
    #expect(deletedNodes == ["burst-7"])
  }
}
