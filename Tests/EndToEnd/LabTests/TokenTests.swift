import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("token rotation", .long)
  struct TokenTests {
    @Test("the hardening guide's steps give the agents of an existing cluster their own token")
    func addsAgentToken() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab, ExampleOptions(agentToken: false))
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.newCluster()
      try workingCopy.writeSecret("agent-token", "only-for-agents")
      let edited = try lab.shell(
        "master-1",
        "echo 'agent-token: only-for-agents' >>/etc/rancher/k3s/config.yaml && systemctl restart k3s"
      )
      try #require(edited.status == 0, "\(edited.all)")
      try workingCopy.editClusterFile {
        $0.replace(
          "  server-config:\n", with: "  server-config:\n    agent-token: { secret: agent-token }\n"
        )
      }
      try workingCopy.writeSecret("k3s-token", "another-token-of-the-lab")
      try workingCopy.helix.require("token", "rotate", "--auto-approve")
      try workingCopy.helix.require("node", "restart", "worker-1", "--auto-approve")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      let token = try lab.shell("worker-1", "cat /etc/rancher/k3s/token").output
      #expect(token.hasSuffix("::node:only-for-agents\n"), "\(token)")
    }

    @Test("rotates the token on every node, and resumes after an interruption")
    func rotatesToken() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
      let writer = try APIWriter(workingCopy)
      let early = try workingCopy.helix("token", "rotate", "--auto-approve")
      #expect(
        early.status == 1 && early.errors.contains("The token was not rotated: "), "\(early.all)")
      try workingCopy.writeSecret("k3s-token", "another-token-of-the-lab")
      let refused = try workingCopy.helix("plan")
      #expect(refused.all.contains("helix-infra token rotate"), "\(refused.all)")

      let watch = ProcessWatch(for: ["another-token-of-the-lab"])
      let running = try workingCopy.helix.start("token", "rotate", "--auto-approve")
      let isChanged = try pollBlocking {
        let token = try lab.shell("master-3", "cat /etc/rancher/k3s/token")
        return token.output.contains("another-token") || !running.isRunning
      }
      let isInterrupted = running.isRunning
      running.signal(SIGKILL)
      let killed = running.finish()
      try #require(isChanged && isInterrupted, "\(killed.all)")
      // Every server must store both tokens. With only the old token, a server could not restart after a crash.
      for server in ["master-1", "master-2", "master-3"] {
        let kept = try lab.shell(
          server,
          "stat -c '%a %U' /var/lib/helix-infra/k3s-tokens; wc -l </var/lib/helix-infra/k3s-tokens")
        #expect(kept.output == "600 root\n2\n", "\(kept.all)")
      }
      // Simulate an interruption before master-3 received the new token.
      _ = try lab.shell(
        "master-3", "head -n 1 /var/lib/helix-infra/k3s-tokens >/etc/rancher/k3s/token")
      let plain = try workingCopy.helix("plan")
      #expect(plain.status == 4 && plain.all.contains("helix-infra token rotate"), "\(plain.all)")
      let resumed = try workingCopy.helix("token", "rotate", "--auto-approve")
      #expect(resumed.status == 0, "\(resumed.all)")
      #expect(resumed.errors.hasSuffix("already had before this run.\n"), "\(resumed.all)")
      watch.end()
      #expect(watch.scanCount > 3 && watch.matches.isEmpty, "\(watch.matches)")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      let again = try workingCopy.helix("token", "rotate", "--auto-approve")
      #expect(again.status == 0 && again.output.contains("No changes"), "\(again.all)")
      #expect(again.errors.contains("The token was not rotated again"), "\(again.all)")
      try writer.expectNoLostWrites()

      // Delete the Node but keep its etcd member, as happens when a user removes the k3s finalizer.
      try workingCopy.powerOff("master-3")
      let deleted = try lab.shell(
        "master-1",
        """
        k3s kubectl patch node master-3 --type=merge -p '{"metadata":{"finalizers":null}}' &&
          k3s kubectl delete node master-3
        """)
      try #require(deleted.status == 0, "\(deleted.all)")
      try lab.control("wipe", "master-3")
      let status = try workingCopy.helix("status")
      #expect(status.all.contains("etcd member master-3 has no matching node"), "\(status.all)")
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
    }
  }
}
