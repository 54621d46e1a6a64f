import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("interrupted runs", .long)
  struct InterruptionTests {
    @Test(
      "after an apply is killed at a random point, the next apply converges to a single cluster",
      arguments: [
        "master-1/k3s-artifact#install", "master-1/k3s-service#start", "master-2/k3s-service#start",
        "master-3/k3s-service#start",
      ])
    func convergesWhenKilled(after step: String) throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try lab.install(workingCopy.hosts)
      let delay = Double.random(in: 0..<1.5)
      let killed = try workingCopy.apply(killedAt: step) {
        Thread.sleep(forTimeInterval: delay)
        return true
      }
      try #require(killed.status != 0, "the run finished within \(delay) s: \(killed.all)")
      var applied = try workingCopy.helix("apply", "--auto-approve")
      // Retry while k3s is starting. If a server has a CA but no data yet, apply refuses to run and advises waiting.
      _ = try pollBlocking {
        guard applied.status == 4, applied.all.contains("k3s has just started") else { return true }
        #expect(applied.all.contains("Nothing was applied."), "\(applied.all)")
        applied = try workingCopy.helix("apply", "--auto-approve")
        return false
      }
      try #require(applied.status == 0, "killed after \(delay) s: \(applied.all)")
      try workingCopy.expectAllNodesReady()
      let identities = Set(
        try ["master-1", "master-2", "master-3"].map { try workingCopy.caChecksum(on: $0) })
      #expect(identities.count == 1, "killed after \(delay) s")
      try workingCopy.expectEmptyPlan()
    }
  }
}
