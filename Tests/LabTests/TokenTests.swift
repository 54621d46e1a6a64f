import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("the cluster's token changes", .long)
  struct TokenTests {
    @Test("on every node, after an interruption too, and none can join with the old one")
    func changes() throws {
      let lab = try Lab.take()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
      let writer = try APIWriter(workingCopy)
      let early = try workingCopy.helix("token", "rotate", "--auto-approve")
      #expect(
        early.status == 1 && early.errors.contains("The token was not rotated: "), "\(early.all)")
      try workingCopy.writeSecret("k3s-token", "another-token-of-the-lab")
      let refused = try workingCopy.helix("plan")
      #expect(refused.all.contains("helix-infra token rotate"), "\(refused.all)")

      let watch = ProcessWatch(for: ["another-token-of-the-lab"])
      let begun = try workingCopy.begin("token", "rotate", "--auto-approve")
      let isChanged = try waited {
        let token = try lab.inside("master-3", "cat /etc/rancher/k3s/token")
        return token.output.contains("another-token") || !begun.isRunning
      }
      let isInterrupted = begun.isRunning
      begun.signal(SIGKILL)
      let killed = begun.finish()
      try #require(isChanged && isInterrupted, "\(killed.all)")
      // A crash now would end a server that has yet to learn of the new token.
      for server in ["master-1", "master-2", "master-3"] {
        let kept = try lab.inside(
          server,
          "stat -c '%a %U' /var/lib/helix-infra/k3s-tokens; wc -l </var/lib/helix-infra/k3s-tokens")
        #expect(kept.output == "600 root\n2\n", "\(kept.all)")
      }
      // As if it had not been that far.
      _ = try lab.inside(
        "master-3", "head -n 1 /var/lib/helix-infra/k3s-tokens >/etc/rancher/k3s/token")
      let plain = try workingCopy.helix("plan")
      #expect(plain.status == 4 && plain.all.contains("helix-infra token rotate"), "\(plain.all)")
      let resumed = try workingCopy.helix("token", "rotate", "--auto-approve")
      #expect(resumed.status == 0, "\(resumed.all)")
      #expect(resumed.errors.hasSuffix("already had before this run.\n"), "\(resumed.all)")
      watch.end()
      #expect(watch.looks > 3 && watch.seen.isEmpty, "\(watch.seen)")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectNothingToDo()
      let again = try workingCopy.helix("token", "rotate", "--auto-approve")
      #expect(again.status == 0 && again.output.contains("No changes"), "\(again.all)")
      #expect(again.errors.contains("The token was not rotated again"), "\(again.all)")
      try writer.expectNothingLost()

      // Its node goes without its member, as when the finalizer of k3s is removed by hand.
      try workingCopy.powerOff("master-3")
      let gone = try lab.inside(
        "master-1",
        """
        k3s kubectl patch node master-3 --type=merge -p '{"metadata":{"finalizers":null}}' &&
          k3s kubectl delete node master-3
        """)
      try #require(gone.status == 0, "\(gone.all)")
      try lab.lab("wipe", "master-3")
      let status = try workingCopy.helix("status")
      #expect(status.all.contains("etcd member master-3 has no matching node"), "\(status.all)")
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
    }
  }
}
