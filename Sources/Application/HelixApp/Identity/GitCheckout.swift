import FoundationEssentials
import HelixModel
import HelixRun

/// The Git working tree that contains an inventory.
struct GitCheckout: Sendable {
  private let shell: any Shell
  let root: String
  let head: String
  /// The entries of `git status`: two status letters, a space and a path relative to `root`.
  private let status: [String]

  /// Returns nil if git is missing, git times out, or the repository has no commit.
  init?(containing inventory: String, shell: any Shell) async {
    let path = URL(filePath: inventory, directoryHint: .checkFileSystem).absoluteURL
    let directory = (path.hasDirectoryPath ? path : path.deletingLastPathComponent()).path
    let statusArguments: [String] = [
      "status", "--porcelain", "-z", "--no-renames", "--untracked-files=all", "--ignored=matching",
    ]
    guard let top = await Self.git(["rev-parse", "--show-toplevel", "HEAD"], in: directory, shell),
      case let lines = top.split(separator: "\n"), lines.count == 2,
      let entries = await Self.git(statusArguments, in: directory, shell)
    else { return nil }
    (self.shell, root, head) = (shell, String(lines[0]), String(lines[1]))
    status = entries.split(separator: "\0").map { String($0) }
  }

  private static func git(
    _ arguments: [String], in directory: String, _ shell: any Shell, input: CommandInput = .nothing
  ) async
    -> String?
  {
    // Unset the GIT_* variables. Inside a Git hook, they point to the hook's repository.
    let line =
      "unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE; git --no-optional-locks --literal-pathspecs -C "
      + ([directory] + arguments).map(shellQuoted).joined(separator: " ")
    let command = Command(line, input: input, become: .never, effect: .query, timeout: .seconds(5))
    guard let result = try? await shell.run(command), result.status == 0 else { return nil }
    return result.output
  }

  /// Returns the lines that a Git command prints, or nil if it fails.
  func lines(_ arguments: String...) async -> [String]? {
    await Self.git(arguments, in: root, shell)?.split(separator: "\n").map { String($0) }
  }

  /// Returns the commits of `HEAD` that change one of the paths, and are not older than a time in seconds since 1970.
  func commits(since time: Int, changing paths: [String]) async -> [String]? {
    let input: String = (["HEAD", "--"] + paths).map { "\($0)\n" }.joined()
    return await Self.git(
      ["rev-list", "--max-age=\(time)", "--stdin"], in: root, shell, input: .text(input)
    )
    .map(plainLines)
  }

  /// Returns the commits that were made in this clone, according to its reflog.
  func ownCommits() async -> [String] {
    await lines(
      "log", "-g", "-E", "--grep-reflog=^(commit|revert|cherry-pick)|\\(pick\\):", "--format=%H")
      ?? []
  }

  /// Returns whether a remote's default branch has a commit; nil if this clone does not have the commit.
  func isOnMainBranch(_ commit: String) async -> Bool? {
    await lines(
      "for-each-ref", "--contains", commit, "refs/remotes/*/HEAD", "refs/remotes/*/main",
      "refs/remotes/*/master"
    ).map { !$0.isEmpty }
  }

  /// Returns a path relative to `root`; nil if it is outside the repository, or ignored.
  func relativePath(of path: String) -> String? {
    let absolute: String = URL(filePath: path).absoluteURL.resolvingSymlinksInPath().path
    guard absolute.hasPrefix("\(root)/") else { return nil }
    let relative = String(absolute.dropFirst(root.count + 1))
    return status.contains { $0.hasPrefix("!! ") && Self.overlaps($0, relative) } ? nil : relative
  }

  /// Returns whether a file or a directory has no uncommitted change.
  func isCommitted(_ path: String) -> Bool {
    !status.contains { !$0.hasPrefix("!! ") && Self.overlaps($0, path) }
  }

  /// Returns whether an entry of `status` is the path, or a directory above it; a modified entry may also be below it.
  private static func overlaps(_ entry: String, _ path: String) -> Bool {
    let name: String = entry.dropFirst(3) + (entry.hasSuffix("/") ? "" : "/")
    return "\(path)/".hasPrefix(name) || !entry.hasPrefix("!! ") && name.hasPrefix("\(path)/")
  }

  /// Returns the revision for a run record.
  ///
  /// Untracked files outside `sources`, such as a saved plan or a report, do not make it dirty.
  func revision(sources: [String]) -> RunOverview.Revision {
    let isModified: Bool = status.contains { !$0.hasPrefix("?? ") && !$0.hasPrefix("!! ") }
    return RunOverview.Revision(
      commit: head, isDirty: isModified || !sources.compactMap(relativePath).allSatisfy(isCommitted)
    )
  }
}
