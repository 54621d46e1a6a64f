package import HelixModel
package import HelixPlan

/// What runs have applied, as the hosts remember it: it tells whether a difference came from the files or
/// from the host.
///
/// A host remembers the digest of all files of the last run after which nothing was left to do, and of each
/// field that a run has changed.
package struct AppliedState: Sendable {
  private static let path = "\(HostPaths.state)/applied"
  private static let sources = "sources"

  /// Digests by what they are of.
  private var known: [HostName: [String: String]] = [:]
  /// The hosts on which the login user cannot become root, and so cannot store the state.
  private var withoutRoot: Set<HostName> = []
  /// Scripts that write records of features which hosts lack; they are not part of the plan.
  package var missingRecords: [HostName: String] = [:]

  package static let request = FactRequest(
    id: "applied", command: "[ ! -f \(path) ] || cat \(path)"
  ).optional(as: .root)

  package init(_ observation: Observation) {
    for host in observation.hosts.keys {
      guard let answer = observation.answer(Self.request.id, on: host) else { continue }
      if answer.failure != nil { withoutRoot.insert(host) }
      known[host] = Dictionary(
        answer.output.split(separator: "\n").compactMap { line in
          let halves = line.split(separator: "\t", maxSplits: 1).map(String.init)
          return halves.count == 2 ? (halves[1], halves[0]) : nil
        }, uniquingKeysWith: { _, last in last })
    }
  }

  /// What has changed since the last apply; nil when nobody remembers.
  package func origin(
    of change: Change, in steps: [StepID: Step], sources: String
  ) -> Change.Origin? {
    // What Ansible does is no state that anybody could remember.
    guard !change.steps.isEmpty, let host = Self.host(of: change, steps), let known = known[host]
    else { return nil }
    if known[Self.sources] == sources { return .host }
    let fields = Self.fields(of: change, steps)
    let remembered = fields.filter { known[$0.key] != nil }
    guard !remembered.isEmpty else { return nil }
    return remembered.allSatisfy { known[$0.key] == $0.value } ? .host : .files
  }

  private static func host(of change: Change, _ steps: [StepID: Step]) -> HostName? {
    change.address.host ?? change.steps.first.flatMap { steps[$0]?.host }
  }

  /// A field that is shown as a difference has what is written to stand for it.
  private static func fields(of change: Change, _ steps: [StepID: Step]) -> [String: String] {
    let written = change.steps.flatMap { steps[$0]?.instructions ?? [] }
      .compactMap { $0.content?.shown }.joined()
    return Dictionary(
      change.fields.map { field in
        let value = field.diff == nil ? field.after ?? "" : written
        return ("\(change.address)\t\(oneLine(field.name))", shortDigest(value))
      }, uniquingKeysWith: { first, _ in first })
  }
}

extension AppliedState {
  /// Runs the scripts of `missingRecords`; after a failure, the next run finds the same record missing.
  package func writeMissingRecords(_ shells: HostShells, fence: Fence?) async {
    await withTaskGroup(of: Void.self) { group in
      for (host, text) in missingRecords {
        let script = ShellScript(text, .stopsOnFailure, fence: fence?.prefix(on: host) ?? "")
        group.addTask {
          _ = try? await shells.shell(to: host).run(
            .script(script, .change, become: shells.become(on: host), timeout: .seconds(20)))
        }
      }
    }
  }

  /// Lets hosts forget it all, after a command that has made them different from the files on purpose.
  package func forget(_ shells: HostShells, fence: Fence?) async {
    await withTaskGroup(of: Void.self) { group in
      for host in known.keys where known[host]?.isEmpty == false {
        group.addTask { await replace(by: [:], on: host, shells, fence: fence) }
      }
    }
  }

  /// Lets hosts remember what a run has done there; `sources` are the digest of all files, where nothing
  /// is left to do.
  ///
  /// What cannot be written is missed by the next plan alone, so nobody is told.
  package func remember(
    _ plan: Plan, done: Set<StepID>, sources: String?, _ shells: HostShells, fence: Fence?
  ) async {
    let steps = Dictionary(
      plan.graph.steps.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
    var news: [HostName: [String: String]] = [:]
    for change in plan.pending where !change.steps.isEmpty && change.steps.allSatisfy(done.contains)
    {
      guard let host = Self.host(of: change, steps) else { continue }
      news[host, default: [:]].merge(Self.fields(of: change, steps)) { _, new in new }
    }
    if let sources {
      for (host, values) in known where values[Self.sources] != sources {
        news[host, default: [:]][Self.sources] = sources
      }
    }
    await withTaskGroup(of: Void.self) { group in
      for (host, values) in news where !withoutRoot.contains(host) {
        let all = (known[host] ?? [:]).merging(values) { _, new in new }
        group.addTask { await replace(by: all, on: host, shells, fence: fence) }
      }
    }
  }

  private func replace(
    by all: [String: String], on host: HostName, _ shells: HostShells, fence: Fence?
  ) async {
    let become = shells.become(on: host)
    guard become == .root else { return }
    let text = all.sorted { $0.key < $1.key }.map { "\($0.value)\t\($0.key)\n" }.joined()
    let script = """
      \(fence?.prefix(on: host) ?? "")set -e
      umask 077
      mkdir -p \(HostPaths.state)
      cat >\(Self.path).new
      mv -f \(Self.path).new \(Self.path)
      """
    _ = try? await shells.shell(to: host).run(
      .inline(script, [], input: .text(text), become: become, timeout: .seconds(20)))
  }
}
