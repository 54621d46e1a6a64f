import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("rollout hooks", .long, .needsKubectl)
  struct RolloutHookTests {
    @Test(
      "a failed hook stops the rollout, and the next apply runs the hooks that a killed apply missed"
    )
    func runsHooksDuringRollout() throws {
      let workingCopy = try WorkingCopy(Lab.acquire())
      try workingCopy.writeInventory(servers: 1, agents: 3)
      try workingCopy.formCluster()
      let log = workingCopy.folder.appending(path: "log")
      let takeHookLog = {
        defer { try? FileManager.default.removeItem(at: log) }
        return (try? String(contentsOf: log, encoding: .utf8))?.split(separator: "\n").map(
          String.init)
          ?? []
      }
      try workingCopy.setUpgradeSection("  strategy: ssh\n  plans: { agents: { concurrency: 2 } }")
      try workingCopy.editClusterFile { text in
        text = text.replacingOccurrences(
          of: "rollout: { watch: 5s }\n",
          with: """
            rollout:
              watch: 5s
              hooks:
                before-all: (cd / && kubectl config current-context) >>log
                before:
                  - run: |
                      echo "before $HELIX_NODE" >>log
                      [ ! -e fails ]
                      [ ! -e hangs ] || sleep 600
                      sleep 2
                    timeout: 10s
                  - { run: 'echo "$HELIX_NODE" >/run/away', on: node, hosts: worker }
                after: echo "after $HELIX_NODE" >>log; [ ! -e after-fails ]
                after-all: echo after-all >>log

            """)
      }
      // Switch the kubeconfig to another context; hooks must still use this cluster.
      try workingCopy.editClusterFile { text in
        text = text.replacingOccurrences(
          of: "kubeconfig: .helix-infra/kubeconfig",
          with: "kubeconfig: { path: .helix-infra/kubeconfig, merge: true }")
      }
      let kubeconfig = workingCopy.folder.appending(path: ".helix-infra/kubeconfig").path
      for change in ["set-context", "use-context"] {
        let done = try run(
          "/usr/bin/env", ["kubectl", "--kubeconfig", kubeconfig, "config", change, "another"])
        #expect(done.status == 0, "\(done.all)")
      }
      let before = try workingCopy.clusterText()
      try workingCopy.expectEmptyPlan()
      #expect(takeHookLog().isEmpty)
      try workingCopy.set("kubelet-arg: [max-pods=101]", of: "agent", in: before)

      // The first node's `before` hook fails in one run and times out in the next; neither run changes a node.
      for fault in ["fails", "hangs"] {
        try workingCopy.write("", to: fault)
        let stopped = try workingCopy.helix("apply", "--auto-approve")
        #expect(stopped.status != 0 && stopped.all.contains("run echo"), "\(stopped.all)")
        #expect(takeHookLog() == ["helix", "before worker-1", "after worker-1", "after-all"])
        let untouched = try workingCopy.lab.shell(
          "worker-1", "! grep max-pods=101 /etc/rancher/k3s/config.yaml* && [ ! -e /run/away ]")
        #expect(untouched.status == 0, "\(untouched.all)")
        try FileManager.default.removeItem(at: workingCopy.folder.appending(path: fault))
      }

      try workingCopy.apply()
      let lines = takeHookLog()
      #expect(lines.first == "helix" && lines.last == "after-all", "\(lines)")
      #expect(lines[1...2] == ["before worker-1", "after worker-1"], "\(lines)")
      #expect(Set(lines[3...4]) == ["before worker-2", "before worker-3"], "\(lines)")
      #expect(try workingCopy.lab.shell("worker-2", "cat /run/away").output == "worker-2\n")
      try workingCopy.expectEmptyPlan()

      // Kill the run while a node restarts, which leaves the `after` and `after-all` hooks pending.
      try workingCopy.set("kubelet-arg: [max-pods=102]", of: "agent", in: before)
      try workingCopy.apply(killedAt: "worker-1/k3s-service#restart")
      #expect(takeHookLog() == ["helix", "before worker-1"])
      let status = try workingCopy.helix("status")
      #expect(status.all.contains("rollout.hooks.after-all has not run yet"), "\(status.all)")
      #expect(
        status.all.contains("rollout.hooks.after has not run yet for worker-1"), "\(status.all)")
      // As long as the pending `after` hook fails, no run continues to the other nodes.
      try workingCopy.write("", to: "after-fails")
      for _ in 1...2 {
        #expect(try workingCopy.helix("apply", "--auto-approve").status != 0)
        let lines = takeHookLog()
        #expect(lines.contains("after worker-1") && !lines.contains("before worker-2"), "\(lines)")
      }
      try FileManager.default.removeItem(at: workingCopy.folder.appending(path: "after-fails"))
      try workingCopy.apply()
      let rest = takeHookLog()
      #expect(rest.contains("after worker-1") && rest.last == "after-all", "\(rest)")
      try workingCopy.expectEmptyPlan()
      let healthy = try workingCopy.helix("status")
      #expect(!healthy.all.contains("not run yet"), "\(healthy.all)")

      // The `after` and `after-all` hooks also run after a rollback.
      try workingCopy.set("kubelet-arg: [max-pods=many]", of: "agent", in: before)
      #expect(try workingCopy.helix("apply", "--auto-approve").status != 0)
      #expect(takeHookLog() == ["helix", "before worker-1", "after worker-1", "after-all"])
    }
  }
}
