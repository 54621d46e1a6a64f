import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("interrupted runs", .long)
  struct InterruptionTests {
    @Test(
      "killed at any moment of an apply, the next one always converges to one cluster",
      arguments: [
        "master-1/k3s-artifact#install", "master-1/k3s-service#start", "master-2/k3s-service#start",
        "master-3/k3s-service#start",
      ])
    func killed(after step: String) throws {
      let lab = try Lab.take()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 3, agents: 1)
      try lab.install(workingCopy.hosts)
      let moment = Double.random(in: 0..<1.5)
      let killed = try workingCopy.apply(killedAt: step) {
        Thread.sleep(forTimeInterval: moment)
        return true
      }
      try #require(killed.status != 0, "it ended within \(moment) s: \(killed.all)")
      var applied = try workingCopy.helix("apply", "--auto-approve")
      // Between its CA and its first data a server is refused, not guessed at, and the advice is to wait.
      _ = try waited {
        guard applied.status == 4, applied.all.contains("k3s has just started") else { return true }
        #expect(applied.all.contains("Nothing was applied."), "\(applied.all)")
        applied = try workingCopy.helix("apply", "--auto-approve")
        return false
      }
      try #require(applied.status == 0, "killed after \(moment) s: \(applied.all)")
      try workingCopy.expectAllNodesReady()
      let identities = Set(
        try ["master-1", "master-2", "master-3"].map { try workingCopy.identity(on: $0) })
      #expect(identities.count == 1, "killed after \(moment) s")
      try workingCopy.expectNothingToDo()
    }
  }
}
