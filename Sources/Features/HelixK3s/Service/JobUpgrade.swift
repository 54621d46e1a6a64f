package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

/// The health check and rollback of a node whose binary is replaced by a Job of system-upgrade-controller.
///
/// Both are those of `K3sRestart`; see Scripts/job-upgrade.sh.
package struct JobUpgrade {
  /// An upgrade that has neither passed its health check nor been rolled back.
  package struct Unverified: Sendable, Hashable {
    package let previousVersion: String
    /// Whether k3s has been restarted with the new binary.
    package let hasRestarted: Bool
  }

  package static let fact = Fact<Unverified?>(
    "k3s-unverified-upgrade", command: .jobUpgradeFact,
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      return lines["from"].map {
        Unverified(previousVersion: $0, hasRestarted: lines.has("restarted"))
      }
    }, summary: { $0.map { "upgrade from \($0.previousVersion) not verified" } ?? "none" })

  /// A script that exits with 0 once a Job has restarted k3s, even if k3s then crashes.
  package static let restartCheck: String = renderScript(
    "\(ScriptLibrary.jobRestart)\nhelix_job_has_restarted")

  /// Deletes the Job of an interrupted upgrade, which would retry once a rollback has started the server.
  ///
  /// A failure is ignored, because the next phase of the rollback deletes all Jobs.
  static let stopAfterStart: Instruction = .run(
    titled: "delete the upgrade Job",
    renderScript(
      """
      \(ScriptLibrary.jobRestart)
      [ ! -s "$helix_job_record.stop" ] || sh "$helix_job_record.stop" || :
      rm -f "$helix_job_record.stop"
      """))

  private let node: K3sNode
  private let state: K3sHostState
  private let from: K3sVersion?
  private let to: K3sVersion?
  private let snapshot: String?
  private let watch: Int

  /// Creates the upgrade; a version is nil if it is unknown, and `snapshot` names the one that this run saves.
  package init(
    node: K3sNode, state: K3sHostState, from: K3sVersion? = nil, to: K3sVersion? = nil,
    snapshot: String? = nil, watch: Int
  ) {
    (self.node, self.state, self.from, self.to) = (node, state, from, to)
    (self.snapshot, self.watch) = (snapshot, watch)
  }

  /// Returns the instruction that records the workloads and keeps the binary, before the node is released.
  ///
  /// `stopScript` holds the node and deletes its Job.
  package func preparation(stopScript: String, canRollBack: Bool) -> Instruction {
    let binary = StagedFile(path: K3sPaths.binary, fingerprint: to?.description ?? "")
    var restart: K3sRestart = restart(files: [binary], canRollBack: canRollBack)
    restart.job = (from?.description ?? "unknown", stopScript)
    return restart.instruction(titled: "record the workloads and keep the binary of \(node.host)")
  }

  /// The instruction that checks the node after the Job's restart, and rolls it back if it fails.
  package var verification: Instruction {
    var restart: K3sRestart = restart(files: [], canRollBack: true)
    restart.isResuming = true
    return restart.instruction(titled: "check \(node.host) after its upgrade")
  }

  private func restart(files: [StagedFile], canRollBack: Bool) -> K3sRestart {
    var restart = K3sRestart(
      node: node, service: state.unit(node.role).name, expectedVersion: to, files: files,
      canRollBack: canRollBack, watchSeconds: watch)
    guard node.role == .server else { return restart }
    if state.datastore == .sqlite {
      restart.snapshot = K3sRestart.SQLiteSnapshot(
        name: snapshot ?? "", changesMinorVersion: to == nil || from?.minor != to?.minor)
    } else {
      restart.etcdSnapshot = snapshot
    }
    return restart
  }
}
