import HelixCluster
import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The steps of each phase of a removal.
extension NodeRemoval {
  func drainNode(_ found: Findings) -> [Step] {
    guard let drain = found.drain else { return [] }
    return singleStep(
      "drain", "drain \(name) using the API on \(found.server)", on: found.server,
      drain.cordonAndDrain,
      undo: [drain.uncordon]
    )
  }

  func saveSnapshot(_ found: Findings) -> [Step] {
    guard found.nodeToStop != nil else { return [] }
    let save = BackgroundScript(
      "save an etcd snapshot",
      script: SnapshotList.saveScript("before-removal", of: cluster, on: found.server), timeout: 600
    )
    return singleStep(
      "save", "save an etcd snapshot on \(found.server)", on: found.server, [.launch(save)])
  }

  /// Prevents systemd from restarting k3s.
  ///
  /// k3s exits when its etcd member is removed, and would rejoin if restarted. The drop-in in /run lasts only until the
  /// next boot, so the service is also disabled.
  func disableRestart(_ found: Findings) -> [Step] {
    guard let node = found.nodeToStop else { return [] }
    let script = """
      mkdir -p "$(dirname \(K3sPaths.noRestartDropIn))"
      printf '[Service]\\nRestart=no\\n' >\(K3sPaths.noRestartDropIn)
      systemctl disable --quiet k3s.service
      systemctl daemon-reload
      """
    return singleStep(
      "end", "disable automatic restarts of k3s on \(node.host)", on: node.host,
      [.run(script: EtcdLeadership.transferScript), .run(script: script)])
  }

  /// Disables and stops k3s and its containers.
  ///
  /// If the server is still an etcd member, leadership is transferred first.
  func stopK3s(_ found: Findings) -> [Step] {
    guard let node = found.nodeToStop else { return [] }
    let isStillMember = found.isEtcdMember && !found.isNeededForQuorum
    // Kill the containers too. They would otherwise keep running while the cluster starts their replacements.
    let script = renderScript(
      """
      # stop k3s and its containers
      \(ScriptLibrary.killK3s)
      unit=$(helix_k3s_service \(node.role.rawValue)).service
      if systemctl cat "$unit" >/dev/null 2>&1; then systemctl disable --quiet --now "$unit"; fi
      helix_kill_k3s \(NetworkCleanup(node).arguments.map(shellQuoted).joined(separator: " "))
      rm -f \(K3sPaths.noRestartDropIn)
      """)
    return singleStep(
      "stop", "stop and disable k3s on \(node.host)", on: node.host,
      (isStillMember ? [.run(script: EtcdLeadership.transferScript)] : []) + [.run(script: script)],
      quorumCost: isStillMember ? .voter(node.host) : nil)
  }

  /// Deletes the Node object, which makes k3s remove the corresponding etcd member.
  ///
  /// If there is no Node object, the etcd member is removed directly.
  func deleteNode(_ found: Findings) -> [Step] {
    let server = found.server
    if let live = found.liveNode {
      return singleStep(
        "delete", "delete node \(name) using the API on \(server)", on: server,
        (isLost ? [.wait(nodeNotReadyWait)] : [])
          + NodeDeletion(name: name).instructions(machineID: live.machineID),
        quorumCost: found.isEtcdMember
          ? (isLost || !live.isReporting ? .removal : .membership) : nil)
    }
    guard found.isEtcdMember else { return [] }
    return singleStep(
      "delete", "remove member \(name) from etcd on \(server)", on: server,
      [.run(script: EtcdAPI.removalScript(ofMember: name))], quorumCost: .removal)
  }

  func uninstallK3s(_ found: Findings) -> [Step] {
    guard let node = found.nodeToUninstall else { return [] }
    return singleStep(
      "uninstall", "uninstall k3s on \(node.host)", on: node.host,
      [NodeScripts.uninstallInstruction(node.role, cleanup: NetworkCleanup(node))])
  }

  private func singleStep(
    _ id: String, _ title: String, on host: HostName, _ instructions: [Instruction],
    undo: [Instruction] = [], quorumCost: QuorumCost? = nil
  ) -> [Step] {
    [step(id, title, on: host, instructions, undo: undo, quorumCost: quorumCost, timeout: 300)]
  }

  /// Waits until the node is no longer Ready, to confirm that it is really lost.
  ///
  /// Kubernetes takes some time to detect an unreachable node.
  private var nodeNotReadyWait: Wait {
    var wait = Wait(
      "node \(name) is no longer Ready",
      script: renderScript(
        """
        \(ScriptLibrary.kubectl)
        node=$(helix_kubectl_within 20 get node \(shellQuoted(name)) --ignore-not-found \\
          -o jsonpath='{.metadata.name} Ready={.status.conditions[?(@.type=="Ready")].status}') || exit 1
        case $node in '' | *False | *Unknown) ;; *) echo "$node"; exit 1 ;; esac
        """), timeout: 180, interval: 2)
    wait.remedy =
      "check that \(name) is the lost machine; if it is, power it off and repeat the command"
    return wait
  }
}
