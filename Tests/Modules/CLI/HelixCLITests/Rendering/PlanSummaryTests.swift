@testable import HelixCLI
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("the first lines of a plan")
struct PlanSummaryTests {
  @Test("an upgrade over SSH names the versions, the order, the snapshot and the rollback")
  func upgrade() throws {
    #expect(
      PlanSummary(try K3sCase.named("ssh-upgrade-drained").plan()).essentialLines == [
        "Upgrade the cluster from v1.29.1+k3s2 to v1.29.15+k3s1: 3 servers, then 5 agents.",
        "The run first saves the snapshot before-v1.29.15-k3s1-… on master-1, with a copy on master-3.",
        "A rollback restores that snapshot, and discards later writes (docs/guides/upgrade.md).",
      ])
  }

  @Test("a change of settings has only totals")
  func settings() throws {
    let summary = PlanSummary(try ExampleRollout(nodes: 4).plan)
    #expect(summary.essentialLines == [])
    #expect(
      summary.lines == [
        "Restart k3s on master-1 … master-3, worker-1.", "Resources on 4 hosts: 8 to update.",
      ])
  }
}
