import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("interrupted runs")
  struct InterruptionTests {
    /// Each has its own part of the run's length.
    private static let rounds = tries(4)

    @Test(
      "killed at any moment of an apply, the next one always converges to one cluster",
      arguments: 0..<rounds)
    func killed(round: Int) throws {
      let lab = try Lab.take()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 3, agents: 1)
      try lab.install(workingCopy.hosts)
      let moment = 0.8 + 17 * (Double(round) + Double.random(in: 0..<1)) / Double(Self.rounds)
      let running = try workingCopy.begin("apply", "--auto-approve")
      Thread.sleep(forTimeInterval: moment)
      if running.isRunning { running.signal(SIGKILL) }
      _ = running.finish()
      // Nobody types faster; a server that is caught in its first second is refused, not guessed at.
      Thread.sleep(forTimeInterval: 2)
      let applied = try workingCopy.helix("apply", "--auto-approve")
      try #require(applied.status == 0, "killed after \(moment) s: \(applied.all)")
      try workingCopy.expectAllNodesReady()
      let identities = Set(
        try ["master-1", "master-2", "master-3"].map { try workingCopy.identity(on: $0) })
      #expect(identities.count == 1, "killed after \(moment) s")
      try workingCopy.expectNothingToDo()
    }
  }
}
