import Foundation
import HelixModel
import Synchronization
import TestSupport
import Testing

@testable import HelixLinodeAPI

@Suite("the limits on what the autoscaler spends")
final class FailedJoinTests: Sendable {
  nonisolated(unsafe) private let linode: FakeLinode
  private let offset = Atomic(0)

  init() throws { linode = try FakeLinode() }

  /// Returns the autoscaler of another server, which knows only what the cluster and Linode store.
  private func newLeader() throws -> LinodePools {
    try LinodePools(
      directory: FakeLinode.configuration, environment: linode.environment, grace: .seconds(300),
      joinLimit: .seconds(1200), movedMarker: linode.state.appending(path: "moved").path,
      now: { Int(Date().timeIntervalSince1970) + self.offset.load(ordering: .relaxed) },
      log: { _ in })
  }

  private func write(_ text: String, to file: String) throws {
    try Data(text.utf8).write(to: linode.state.appending(path: file), options: .atomic)
  }

  private func advance(by seconds: Int) throws {
    try write("\(offset.add(seconds, ordering: .relaxed).newValue)", to: "clock")
  }

  /// Runs one iteration of cluster-autoscaler that wants `size` machines, and waits for their creation.
  private func iterate(_ pools: LinodePools, wanting size: Int = 1) async throws {
    try await pools.refresh()
    let missing = size - (try await pools.targetSize(of: "burst"))
    if missing > 0 { try? await pools.increase("burst", by: missing) }
    await pools.creationTasks["burst"]?.value
  }

  private func deleteAsUnregistered(_ pools: LinodePools) async throws {
    let instances = try await pools.instances(of: "burst").filter { $0.state != .deleting }
    try await pools.delete(
      instances.map { NodeReference(name: $0.id, providerID: $0.id) }, from: "burst")
  }

  private func failedJoins(_ pools: LinodePools) async throws -> Int {
    try await pools.cluster.record().failedJoins(of: "burst")
  }

  /// cluster-autoscaler deletes unregistered machines after 15 minutes, unless the pool is at its minimum.
  @Test(
    "a pool that cannot join is billed at most its maximum plus two hours in a day of pending pods",
    arguments: [(size: 4, isAtMinimum: false), (size: 4, isAtMinimum: true), (1, false)])
  func simulatedDay(size: Int, isAtMinimum: Bool) async throws {
    try write((1...9).map { "burst-\($0)" }.joined(separator: " "), to: "silent")
    var age = 0
    while offset.load(ordering: .relaxed) < 86_400 {
      let pools = try newLeader()
      try await iterate(pools, wanting: size)
      if age >= 900, !isAtMinimum {
        try await deleteAsUnregistered(pools)
        age = 0
      }
      let isIdle = linode.machines.isEmpty && offset.load(ordering: .relaxed) > 3600
      try advance(by: isIdle ? 3 * 3600 : 225)
      age += 225
    }
    #expect(linode.machines.isEmpty)
    #expect((3...size + 2).contains(linode.billedHours), "\(linode.billedHours) hours")
    let pools = try newLeader()
    let refusal = await #expect(throws: NodeGroupError.self) {
      try await pools.increase("burst", by: 1)
    }
    #expect(refusal?.message.hasSuffix("helix-infra pool check burst") == true)
    #expect(try await pools.cluster.record().lastFailedJoin(of: "burst")?.hasReachedServer == false)
  }

  @Test("counts a node that never became ready, until another one does")
  func countsOnlyConsecutiveFailures() async throws {
    try write("burst-1 burst-2", to: "silent")
    let pools = try newLeader()
    try await iterate(pools)
    try write("burst-1 linode://101 False burst", to: "nodes")
    try await iterate(pools)
    try await deleteAsUnregistered(pools)
    #expect(try await failedJoins(pools) == 1)
    try write("", to: "nodes")
    try write("", to: "silent")
    let isReset = try await eventually {
      try await iterate(pools)
      return try await failedJoins(pools) == 0
    }
    #expect(isReset)
    try await deleteAsUnregistered(pools)
    #expect(try await failedJoins(pools) == 0)
  }

  @Test("keeps an unjoined machine after a gap in which it may have joined and lost its node")
  func distrustsOldHistory() async throws {
    try write("burst-1", to: "silent")
    let first = try newLeader()
    for _ in 0..<2 { try await iterate(first) }
    try advance(by: 1300)
    let pools = try newLeader()
    for _ in 0..<2 { try await iterate(pools) }
    #expect(linode.machines == ["burst-1"] && linode.billedHours == 0)
  }

  @Test("still replaces an unjoined machine after an outage of Linode")
  func outage() async throws {
    try write("burst-1", to: "silent")
    let pools = try newLeader()
    for _ in 0..<2 { try await iterate(pools) }
    try write("", to: "expired")
    for _ in 0..<5 {
      try advance(by: 250)
      try? await pools.refresh()
    }
    try FileManager.default.removeItem(at: linode.state.appending(path: "expired"))
    try await iterate(pools)
    #expect(try await failedJoins(pools) == 1 && linode.billedHours == 1)
  }

  @Test("deletes the machine of a pool check after its expiry, and never counts it as a member")
  func expiredCheck() async throws {
    let pools = try newLeader()
    var template = try await pools.pool("burst").template
    template.pool += LinodeMachine.checkSuffix
    for (name, lifetime) in [("burst-check-1", 3300), ("burst-check-2", nil)] {
      template.lifetime = lifetime
      try await pools.client.create(
        name, from: template, cluster: pools.caHash, userData: SecretValue("#!/bin/sh"))
    }
    try write("burst-check-2", to: "silent")
    for seconds in [0, 0, 3000, 600] {
      #expect(linode.machines.count == 2)
      try advance(by: seconds)
      try await pools.refresh()
      #expect(try await pools.targetSize(of: "burst") == 0)
    }
    #expect(linode.machines == ["burst-check-2"])
    #expect(linode.k3sCalls.contains { $0.hasSuffix("node --ignore-not-found -- burst-check-1") })
  }

  @Test("reports an expired token in the record and the metrics, until a refresh succeeds")
  func expiredToken() async throws {
    let pools = try newLeader()
    func hasFailed() async -> Bool {
      await pools.metrics().first { $0.name == "helix_pool_refresh_failed" }?.values["burst"] == 1
    }
    try await pools.refresh()
    try write("", to: "expired")
    await #expect(throws: NodeGroupError.self) { try await pools.refresh() }
    #expect(try await pools.cluster.record().refreshError?.contains("Invalid Token") == true)
    #expect(await hasFailed())
    try FileManager.default.removeItem(at: linode.state.appending(path: "expired"))
    try await pools.refresh()
    #expect(try await pools.cluster.record().refreshError == nil)
    #expect(await !hasFailed())
  }
}
