package import HelixModel
package import HelixPlan

/// The nodes that `node restart` restarts, and the records with which it resumes.
///
/// A node records the request once it has passed its health check, and a complete run deletes all records. A time limit
/// alone, as in `certificate rotate`, would ignore a second request. Records of pending nodes would miss unreachable ones.
package struct RestartRequest: Sendable {
  package enum Mode: String, Sendable { case restart, reboot }

  package let mode: Mode
  package let hosts: Set<HostName>
  /// Identifies the mode and the hosts, so that a different request skips no node.
  fileprivate let id: String

  package init(_ mode: Mode, hosts: Set<HostName>) {
    self.mode = mode
    self.hosts = hosts
    id = "\(mode.rawValue)-\(shortDigest(hosts.sorted().map(\.rawValue).joined(separator: "\n")))"
  }

  fileprivate static let directory = "/var/lib/helix-infra"
  package static let recordPath: String = "\(directory)/node-restarted"

  /// The ID of the recorded request; nil after a day, so that an abandoned run does not affect the next maintenance.
  static let recordFact = Fact<String?>(
    "k3s-restart-record",
    command: """
      if [ -s \(recordPath) ]; then
        helix_age=$(($(date +%s) - $(stat -c %Y \(recordPath))))
        if [ "$helix_age" -ge 0 ] && [ "$helix_age" -lt 86400 ]; then cat \(recordPath); fi
      fi
      """,
    parse: { FactLines($0.output)["request"] }, summary: { $0 ?? "none" })
}

extension K3sNode {
  private var restartRequest: RestartRequest? {
    guard case .restart(let request) = operation else { return nil }
    return request.hosts.contains(host) ? request : nil
  }

  /// The facts that `isRestartRequested` reads.
  package var restartQueries: [FactQuery] {
    restartRequest == nil ? [] : [FactQuery(RestartRequest.recordFact, on: host)]
  }

  /// Returns whether `node restart` has selected the node and has not restarted it yet.
  package func isRestartRequested(_ facts: inout FactReader) throws(Diagnostic) -> Bool {
    guard let restartRequest else { return false }
    return try facts.read(RestartRequest.recordFact, on: host) != restartRequest.id
  }

  /// The instructions that record a requested restart; empty in any other run.
  package var restartRecord: [Instruction] {
    guard let restartRequest else { return [] }
    return [
      .run(
        titled: "record the \(restartRequest.mode.rawValue)",
        "mkdir -p \(RestartRequest.directory)\necho request \(restartRequest.id) >\(RestartRequest.recordPath)"
      )
    ]
  }
}
