import HelixCluster
package import HelixModel
package import HelixPlan

/// A marker file on a site's first server that indicates a pending volume restore.
///
/// The file exists from the etcd restore until the volumes are restored. The cluster record also tracks the pending
/// restore, but a record repair discards that information.
package enum RestoreMark: String, Sendable {
  /// The etcd data is about to be replaced. Until then the volumes are intact, and afterwards the mark is `unpaused`.
  case intended
  /// The workloads are not paused yet. The scheduler is disabled, and no other node has joined.
  case unpaused
  /// The workloads are not paused yet. The site has kept its etcd data on all servers, and the scheduler is enabled.
  case stopped
  /// The workloads are paused until the volumes are restored.
  case paused

  private static let path = "/var/lib/helix-infra/restore-pending"

  /// Whether the volumes must be restored before workloads run.
  package var isPending: Bool { self != .intended }

  private static func script(_ action: String) -> Script {
    .restoreMark(action: action, markPath: path)
  }

  /// The fact that reads the mark; nil if there is none.
  package static let fact = Fact<RestoreMark?>(
    "failover-restore-mark", command: script("read"),
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      return lines.has("mark") ? lines["mark"].flatMap(RestoreMark.init) ?? .unpaused : nil
    }, summary: { $0?.rawValue ?? "" })

  /// Returns the instruction that writes the marker file, or removes the file if `mark` is nil.
  static func updateInstruction(_ mark: RestoreMark?) -> Instruction {
    guard mark != .intended else {
      return .run(titled: "mark the etcd data", renderScript(script("intend")))
    }
    return mark.map { .write(FileWrite(path: path, content: TemplateText("\($0.rawValue)\n"))) }
      ?? .run(script: "rm -f \(path)")
  }

  /// Returns the phase that sets the mark on a server.
  package static func change(to mark: RestoreMark?, on server: HostName) -> PhaseChange {
    let state = mark == nil ? "not pending" : "pending"
    return PhaseChange(
      type: "volume-restore", title: "mark the restore of volumes as \(state) on \(server)",
      host: server, fields: [FieldChange("restore", after: state)],
      reason: "workloads must not run before their volumes are restored",
      instructions: [updateInstruction(mark)], timeout: 120)
  }

  /// Returns the phase that starts k3s on a server.
  ///
  /// For the last server, the phase also waits until the API is ready.
  package static func startK3sPhase(on server: HostName, isLast: Bool) -> PhaseChange {
    let isReady = Wait(
      "the Kubernetes API on \(server) is ready",
      script: ClusterObjects.apiReadyFact.request.command,
      timeout: 600)
    return PhaseChange(
      type: "volume-restore", title: "start k3s on \(server)", host: server,
      reason: "workloads are paused through the Kubernetes API",
      instructions: [.run(script: "systemctl --no-block start k3s.service")]
        + (isLast ? [.wait(isReady)] : []), timeout: 120)
  }
}
