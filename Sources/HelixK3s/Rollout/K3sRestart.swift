import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// A restart with staged files that rolls back automatically if the node fails its health check.
///
/// Scripts/restart-k3s.sh is the whole procedure. It runs on the host and completes if SSH disconnects.
struct K3sRestart {
  let node: K3sNode
  /// The name of the node's unit, without `.service`.
  let service: String
  /// The version that the node must report; nil if any is accepted.
  let release: K3sVersion?
  let files: [StagedFile]
  /// Whether the old files would work once k3s has run with the new ones.
  let canRollBack: Bool
  /// Seconds for which a canary must stay healthy.
  let watch: Int
  /// The snapshot to save while k3s is stopped; nil unless a server with SQLite is upgraded.
  var snapshot: SQLiteSnapshot?

  struct SQLiteSnapshot {
    let name: String
    /// Whether the minor version changes, in which case a rollback always restores the snapshot.
    let crossesMinor: Bool
  }

  /// Seconds for a new version to become healthy, which may have to convert data first.
  private static let longest = 600

  var instruction: Instruction {
    .launch(
      BackgroundScript(
        "restart k3s on \(node.host)", script: script(commitOnly: false),
        timeout: timeout, failures: failures,
        diagnosis: JoinDiagnosis.afterRestart.name))
  }

  /// With SQLite, a rollback may restart k3s twice, and the data is copied up to three times.
  private var timeout: Int {
    2 * Self.longest + watch + 120
      + (snapshot == nil ? 0 : Self.longest + 3 * SQLiteServer.copyTimeout)
  }

  private var snapshotPrefix: String {
    snapshot.map { SnapshotList.pathPrefix($0.name, of: node.cluster, on: node.host) } ?? ""
  }

  /// Returns the instruction that completes an interrupted restart, for a node that is healthy.
  static func commit(on node: K3sNode) -> Instruction {
    let restart = K3sRestart(
      node: node, service: node.role.service, release: nil, files: [], canRollBack: false, watch: 0)
    return .run(
      titled: "finalize the interrupted k3s restart on \(node.host)",
      restart.script(commitOnly: true))
  }

  private func script(commitOnly: Bool) -> String {
    renderScript(
      PackageResources.restart_k3s_sh,
      [
        "host": node.host, "node": node.name, "role": node.role.rawValue,
        "service": service, "version": release?.description ?? "",
        "has_network": node.cluster.providesNetwork,
        "files": files.map(\.path).joined(separator: " "),
        "removed": files.filter(\.isRemoval).map(\.path).joined(separator: " "),
        "digest": RolledBackChange.digest(of: files), "can_roll_back": canRollBack,
        "rotation": rotation, "watch": watch, "longest": Self.longest,
        "known_errors": Self.knownErrors, "fatal_errors": Self.fatalErrors,
        "commit_only": commitOnly, "snapshot_prefix": snapshotPrefix,
        "restores_data": snapshot?.crossesMinor == true ? "always" : "if-needed",
      ],
      using: [
        .dataDir, .http, .kubectl, .nodeHealth, .k3sJournal, .watchCanary, .sqliteUpgrade,
        .selinuxLabel, .k3sLabel, .serviceFiles,
      ])
  }

  private var rotation: String {
    switch node.cluster.rotation?.subject {
    case .certificates: "certificates"
    case .authorities: "authorities"
    case .token, .secretsKey, nil: ""
    }
  }

  /// Computed once: a plan may have hundreds of restarts.
  private static let knownErrors = patterns { _ in true }
  private static let fatalErrors = patterns(where: \.isFatal)

  private static func patterns(where isIncluded: (TimeoutDiagnosis.KnownError) -> Bool) -> String {
    JoinDiagnosis.afterRestart.knownErrors.filter(isIncluded).map(\.pattern).joined(separator: "\n")
  }
}

// MARK: - Failures

extension K3sRestart {
  /// The exit statuses of the script; the executor recognizes the first as the status of any rollback.
  private enum Failure: Int {
    case rolledBack = 81
    case unhealthyAfterRollback = 82
    case kept = 83
    case nothingToRollBack = 84
    case notSaved = 85
  }

  private var failures: [Int: Diagnostic] {
    let again = "check the logs with journalctl -u \(service), then run apply again"
    var failures = [
      Failure.rolledBack.rawValue: Diagnostic(
        "\(node.host) failed its health check; the change was rolled back",
        reason: "the node is healthy again with its previous files", remedy: again),
      Failure.unhealthyAfterRollback.rawValue: Diagnostic(
        "\(node.host) failed its health check and is still unhealthy after the rollback",
        reason: "the previous files also fail, so the cause is the host, not the change",
        remedy: again),
      Failure.kept.rawValue: Diagnostic(
        "\(node.host) failed its health check; the change was not rolled back",
        reason: "its etcd member is healthy, and a rollback would take that member offline again",
        remedy: again),
      Failure.nothingToRollBack.rawValue: Diagnostic(
        "\(node.host) failed its health check after the restart", remedy: again),
    ]
    guard snapshot != nil else { return failures }
    failures[Failure.kept.rawValue] = nil
    failures[Failure.notSaved.rawValue] = Diagnostic(
      "cannot save the SQLite datastore on \(node.host), so k3s was not upgraded",
      reason: "a failed upgrade could not be rolled back without the snapshot",
      remedy: "fix the error in the output, then run apply again")
    return failures
  }
}

/// A change that was rolled back on a host, as the restart script records it there.
struct RolledBackChange: Sendable, Hashable {
  let digest: String
  /// The pattern of the known error that k3s logged; empty if there was none.
  let error: String

  init?(_ line: String) {
    let halves = line.split(separator: " ", maxSplits: 1).map(String.init)
    guard let digest = halves.first else { return nil }
    self.digest = digest
    error = halves.count > 1 ? halves[1] : ""
  }

  static func digest(of files: [StagedFile]) -> String {
    shortDigest(files.map { "\($0.path)\n\($0.fingerprint)\n" }.joined())
  }

  /// Returns why repeating this change needs interactive approval; nil for any other change.
  func confirmationReason(for files: [StagedFile], on node: K3sNode) -> Diagnostic? {
    guard !files.isEmpty, digest == Self.digest(of: files) else { return nil }
    let known = JoinDiagnosis.afterRestart.knownErrors.first { $0.pattern == error }
    return Diagnostic(
      "this k3s change was previously rolled back on \(node.host)",
      reason: known?.cause ?? "\(node.host) failed its health check with this change",
      remedy: (known.map { "\($0.remedy(on: node.host)); " } ?? "")
        + "to retry the same change, run apply without --auto-approve, or apply a saved plan",
      at: node.place, severity: .warning)
  }
}
