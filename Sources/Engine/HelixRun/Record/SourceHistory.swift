import FoundationEssentials
package import HelixModel
package import HelixPlan

/// The source files as they were last applied, each with the run that changed it.
///
/// Every server stores a copy; see docs/design/engine.md#outdated-checkouts.
package struct SourceHistory: Codable, Sendable, Equatable {
  package struct Run: Codable, Sendable, Equatable {
    /// The file name of the run record, which only the checkout that made the run has.
    package var record: String
    package var user: String
    package var commit: String
    /// The time of `commit`, in seconds since 1970.
    package var commitTime: Int
    /// The commits that the run had and that are not older than `commitTime`; usually only `commit`.
    package var recentCommits: [String]

    package init(
      record: String, user: String, commit: String, commitTime: Int, recentCommits: [String]
    ) {
      self.record = record
      self.user = user
      self.commit = commit
      self.commitTime = commitTime
      self.recentCommits = recentCommits
    }

    /// The start time, as `history` lists it.
    package var started: String { String(record.prefix { $0 != "-" }) }
  }

  package struct File: Codable, Sendable, Equatable {
    /// The SHA-256; nil if the run deleted the file.
    package var digest: String?
    /// Whether the run's commit has this content.
    package var isCommitted: Bool
    /// The key of the run in `runs`.
    package var run: Int
  }

  private static let path: String = "\(HostPaths.state)/sources"
  private static let currentVersion: Int = 1

  private var version: Int = Self.currentVersion
  /// The newest run and the runs that `files` refers to, by their consecutive numbers.
  package private(set) var runs: [Int: Run] = [:]
  /// The files, by their paths in the repository.
  package private(set) var files: [String: File] = [:]
  /// The number of the last run that changed each resource, on any host.
  private var resources: [String: Int] = [:]

  package init() {}

  package var newestNumber: Int { runs.keys.max() ?? 0 }

  /// The fact whose value is nil if the server has no copy that this version can read.
  package static let fact = Fact<SourceHistory?>(
    "source-history", command: "[ ! -f \(path) ] || cat \(path)",
    parse: { (answer) throws(Diagnostic) in
      let history = try? JSONDecoder().decode(SourceHistory.self, from: Data(answer.output.utf8))
      return history?.version == currentVersion ? history : nil
    }, summary: { "run \($0?.newestNumber ?? 0)" })

  /// Returns whether a run, or a later one, changed a resource that is also among `addresses`.
  package func hasChanged(anyOf addresses: [ResourceAddress], since run: Int) -> Bool {
    addresses.contains { resources[Self.key(of: $0)] ?? 0 >= run }
  }

  private static func key(of address: ResourceAddress) -> String {
    "\(address.kind):\(address.name)"
  }

  /// Adds a run with the files that differ from their last applied state; a nil digest means a deleted file.
  package mutating func add(
    _ run: Run, files changed: [(path: String, digest: String?, isCommitted: Bool)],
    resources addresses: [ResourceAddress]
  ) {
    let number: Int = newestNumber + 1
    for file in changed {
      files[file.path] = File(digest: file.digest, isCommitted: file.isCommitted, run: number)
    }
    for address in addresses { resources[Self.key(of: address)] = number }
    let referenced = Set(files.values.map(\.run))
    runs = runs.filter { referenced.contains($0.key) }
    runs[number] = run
  }

  /// Replaces the copy on each server that has the `marker` file.
  ///
  /// Failures are ignored, because the copy of another server may be read instead.
  package func store(on servers: [HostName], marker: String, _ shells: HostShells, fence: Fence?)
    async
  {
    guard let json = try? JSONEncoder().encode(self) else { return }
    let text = renderScript(
      """
      [ -e \(shellQuoted(marker)) ] || exit 0
      umask 077
      \(ScriptLibrary.atomicWrite)
      helix_write_atomically \(Self.path) \(shellQuoted(String(decoding: json, as: UTF8.self)))
      """)
    let commands = servers.map { (host: HostName) -> (host: HostName, command: Command) in
      let script = ShellScript(text, .stopsOnFailure, fence: fence?.checkScript(on: host) ?? "")
      return (
        host,
        .script(script, .repeatableChange, become: shells.become(on: host), timeout: .seconds(20))
      )
    }
    await ParallelExec(shells: shells, parallelism: max(1, servers.count)).run(commands) { _ in }
  }
}
