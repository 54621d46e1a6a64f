package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixSpec

/// The steps that restart a node's containers after a snapshot restore.
///
/// See docs/design/rollouts.md#containers-after-a-restore.
package struct ContainerRestart: Sendable {
  private let node: K3sNode
  /// The restore time in seconds since 1970, or nil to read it during the apply with `readRestoreTime`.
  private let time: Int?
  /// Whether to postpone the restart, instead of failing, if k3s on the node does not respond.
  private let mayDefer: Bool

  package init(on node: K3sNode, restoredAt time: Int? = nil, mayDefer: Bool = false) {
    self.node = node
    self.time = time
    self.mayDefer = mayDefer
  }

  /// The reason containers must restart after a restore.
  package static let reason = "programs that watch the API can miss changes after a restore"

  private static let restoreTimeName = LearnedName("restore time")
  /// The timeout per node, in seconds.
  ///
  /// It must allow for long grace periods, such as CloudNativePG's default of 30 minutes.
  private static let timeout = 3600

  /// Returns the step that reads the time of the last restore from a server.
  package static func readRestoreTime(_ id: StepID, on server: HostName) -> Step {
    // Add a prefix to the time. Learned values are redacted in all output, and a bare number could match other text.
    let script = renderScript(
      """
      \(ScriptLibrary.restoreRecord)
      restored=$(helix_read_time "$helix_restore_record") && echo "restored-at:$restored"
      """)
    return Step(
      id, title: "read the time of the last restore on \(server)", on: server,
      [.learn(restoreTimeName, script: script)])
  }

  /// Returns the step that records the restore time on the node and restarts containers started before that time.
  package func step(_ id: StepID) -> Step {
    var input: TemplateText = "\(learned: Self.restoreTimeName)\n"
    if let time { input = "restored-at:\(time)\n" }
    let copy = renderScript(
      """
      \(ScriptLibrary.restoreRecord)
      IFS=: read -r _ restored
      mkdir -p "${helix_restore_record%/*}"
      [ "$restored" = 0 ] || helix_write_atomically "$helix_restore_record" "$restored"
      """)
    let script = renderScript(
      .restartContainers(node: node.name, role: node.role.rawValue, mayDefer: mayDefer))
    let title = "restart the containers on \(node.host)"
    return Step(
      id, title: title, on: node.host,
      [
        .feed(StdinScript("record the restore", script: copy, input: input)),
        .launch(BackgroundScript(title, script: script, timeout: Self.timeout, failures: failures)),
      ])
  }

  private var deferral: Diagnostic {
    Diagnostic(
      "the containers on \(node.host) were not restarted",
      reason: "k3s on the node has not reconnected to the restored cluster",
      remedy: "reconnect the node and restart its containers: \(.apply)")
  }

  private var failures: [Int: Diagnostic] {
    let retry: Remedy = "; the data is already restored, so continue with: \(.apply)"
    return [
      1: Diagnostic(
        "not all containers on \(node.host) were replaced after the restore",
        reason: "a container did not stop, or the kubelet did not start it again",
        remedy: "check the events of the listed pods" + retry),
      2: Diagnostic(
        "cannot restart the containers on \(node.host) after the restore",
        reason: "k3s, its container runtime or the API does not respond on the node",
        remedy: "check the log of k3s on \(node.host)" + retry),
    ].merging(mayDefer ? [BackgroundScript.deferredStatus: deferral] : [:]) { first, _ in first }
  }
}

extension ClusterState {
  /// The warning that containers must be restarted manually on nodes without SSH access, such as pool machines.
  ///
  /// Nil if no such node is running.
  package var manualContainerRestartWarning: Diagnostic? {
    let known = cluster.lostNodes.names.union(cluster.members.map(\.nodeName))
    let names = nodes.filter { $0.value.isReporting && !known.contains($0.key) }.keys.sorted()
    guard !names.isEmpty else { return nil }
    return Diagnostic(
      "cannot restart the containers on nodes that are not inventory hosts: \(shortList(names))",
      reason: ContainerRestart.reason,
      remedy: "after the restore, drain, reboot and uncordon these nodes one at a time",
      severity: .warning)
  }
}
