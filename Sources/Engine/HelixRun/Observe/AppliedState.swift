import Glibc
package import HelixModel
package import HelixPlan

/// The last applied state, as recorded on the hosts.
///
/// It is used to distinguish source file edits from drift.
///
/// A host records a digest of each field that a run has changed. After a run that leaves no pending changes, it also
/// records the digest of all source files and the build of helix-infra.
package struct AppliedState: Sendable {
  private static let path = "\(HostPaths.state)/applied"
  static let sourcesKey = "sources"
  /// The key that marks a host as intentionally out of sync, for example after a restore.
  ///
  /// The key is removed when a run repairs the host.
  static let intentionalDriftKey = "unsettled"
  static let buildKey = "build"

  /// Identifies this build by the size of its executable, because different builds can have the same version.
  let buildID: String = {
    var status = stat()
    return stat("/proc/self/exe", &status) == 0 ? "\(status.st_size)" : "unknown"
  }()

  /// The recorded digests, by host and key.
  package private(set) var recordedDigests: [HostName: [String: String]] = [:]
  /// The hosts on which the login user cannot become root, and so cannot store the state.
  private var hostsWithoutRoot: Set<HostName> = []
  /// A script for each host that writes state missing from that host, such as the checksums of k3s's files.
  ///
  /// These scripts are not part of the plan.
  package var missingRecordScripts: [HostName: String] = [:]

  package static let request = FactRequest(
    id: "applied", command: "[ ! -f \(path) ] || exec cat \(path)"
  ).optional(as: .root)

  package init(_ observation: Observation) {
    for host in observation.hosts.keys {
      guard let answer = observation.answer(Self.request.id, on: host) else { continue }
      if answer.failure != nil { hostsWithoutRoot.insert(host) }
      recordedDigests[host] = Dictionary(
        answer.output.split(separator: "\n").compactMap { line in
          let halves = line.split(separator: "\t", maxSplits: 1).map(String.init)
          return halves.count == 2 ? (halves[1], halves[0]) : nil
        }, uniquingKeysWith: { _, last in last })
    }
  }

  static func host(of change: Change, _ steps: [StepID: Step]) -> HostName? {
    change.address.host ?? change.steps.first.flatMap { steps[$0]?.host }
  }

  /// Returns the digest of each field's desired value.
  ///
  /// For a field with a diff, the digest covers all content written by the change.
  static func fieldDigests(of change: Change, _ steps: [StepID: Step]) -> [String: String] {
    let written = change.steps.flatMap { steps[$0]?.instructions ?? [] }
      .compactMap { $0.content?.displayText }.joined()
    // Skip diff fields if the change writes no content, because they would all have the same digest.
    return Dictionary(
      change.fields.filter { $0.diff == nil || !written.isEmpty }.map { field in
        let value = field.diff == nil ? field.after ?? "" : written
        return ("\(change.address)\t\(sanitizedLine(field.name))", shortDigest(value))
      }, uniquingKeysWith: { first, _ in first })
  }
}

extension AppliedState {
  /// Runs the scripts in `missingRecordScripts`.
  ///
  /// Failures are ignored, because the next run detects the missing record again.
  package func writeMissingRecords(_ shells: HostShells, fence: Fence?) async {
    await withTaskGroup(of: Void.self) { group in
      for (host, text) in missingRecordScripts {
        let script = ShellScript(text, .stopsOnFailure, fence: fence?.checkScript(on: host) ?? "")
        group.addTask {
          _ = try? await shells.shell(to: host).run(
            .script(script, .change, become: shells.become(on: host), timeout: .seconds(20)))
        }
      }
    }
  }

  /// The records to store after a command, such as a restore, intentionally leaves the hosts out of sync.
  ///
  /// Field digests are kept, because the run that repairs a host records only the fields it changes.
  package var intentionalDriftRecords: [HostName: [String: String]] {
    recordedDigests.filter { !$0.value.isEmpty }.mapValues { record in
      record.filter { $0.key != Self.sourcesKey }.merging([Self.intentionalDriftKey: "1"]) {
        _, new in new
      }
    }
  }

  /// Returns the applied state to store on each host after a run.
  ///
  /// - Parameters:
  ///   - plan: The plan of the run.
  ///   - done: The steps that succeeded.
  ///   - sources: The digest of all source files; nil if changes are still pending.
  ///   - type: The resource type whose change clears a host's `intentionalDriftKey`.
  /// - Returns: The complete record of each host.
  package func records(
    after plan: Plan, done: Set<StepID>, sources: String?, settledBy type: String
  ) -> [HostName: [String: String]] {
    let steps = plan.stepsByID
    var records = recordedDigests
    for change in plan.changes
    where change.status == .planned && change.steps.allSatisfy(done.contains) {
      guard let host = Self.host(of: change, steps) else { continue }
      if !change.steps.isEmpty {
        records[host, default: [:]].merge(Self.fieldDigests(of: change, steps)) { _, new in new }
      }
      if change.address.kind == type { records[host]?[Self.intentionalDriftKey] = nil }
    }
    guard let sources else { return records }
    for host in recordedDigests.keys {
      records[host]?[Self.sourcesKey] = sources
      records[host]?[Self.buildKey] = buildID
      records[host]?[Self.intentionalDriftKey] = nil
    }
    return records
  }

  /// Writes the changed records to the hosts.
  ///
  /// Failures are ignored, because their only effect is that the next plan lacks origin labels.
  package func store(
    _ records: [HostName: [String: String]], _ shells: HostShells, fence: Fence?
  ) async {
    await withTaskGroup(of: Void.self) { group in
      for (host, record) in records
      where record != recordedDigests[host] && !hostsWithoutRoot.contains(host) {
        group.addTask { await replaceRecords(by: record, on: host, shells, fence: fence) }
      }
    }
  }

  private func replaceRecords(
    by all: [String: String], on host: HostName, _ shells: HostShells, fence: Fence?
  ) async {
    let become = shells.become(on: host)
    guard become == .root else { return }
    let text = all.sorted { $0.key < $1.key }.map { "\($0.value)\t\($0.key)\n" }.joined()
    // A repeated request may overlap the first one, so each has its own temporary file.
    let script = """
      umask 077
      mkdir -p \(HostPaths.state)
      new=$(mktemp \(Self.path).XXXXXX)
      trap 'rm -f "$new"' EXIT
      printf %s \(shellQuoted(text)) >"$new"
      sync "$new" 2>/dev/null || :
      mv -f "$new" \(Self.path)
      """
    _ = try? await shells.shell(to: host).run(
      .script(
        ShellScript(script, .stopsOnFailure, fence: fence?.checkScript(on: host) ?? ""),
        .repeatableChange, become: become, timeout: .seconds(20)))
  }
}
