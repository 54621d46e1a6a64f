import FoundationEssentials
import Glibc
import HelixModel

/// Queries git about the working directory.
///
/// If git is not installed or there is no repository, the git queries return empty results.
package struct GitWorkingTree: Sendable {
  package let isRepository: Bool

  package init() {
    isRepository = Self.git("rev-parse", "--is-inside-work-tree") == "true\n"
  }

  /// Returns all tracked files, plus the untracked files that git does not ignore.
  ///
  /// Outside a repository, returns all files except version control metadata.
  package func files() -> [String] {
    guard isRepository,
      let listed = Self.git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    else { return Self.allFiles().sorted() }
    var seen: Set<ExactText> = []
    return listed.split(separator: "\0").filter { seen.insert(ExactText($0)).inserted }.map(
      String.init)
  }

  /// Returns the tracked files in a directory, relative to it.
  ///
  /// Git would refuse another user's repository, because its `core.fsmonitor` can run a program.
  package static func trackedFiles(in directory: String) -> Set<String> {
    let listed: String? = git(
      "-c", "safe.directory=*", "-c", "core.fsmonitor=", "-C", directory, "ls-files", "-z")
    return Set((listed ?? "").split(separator: "\0").map(String.init))
  }

  /// Lists files and directories recursively, without following symbolic links.
  private static func allFiles(below prefix: String = "") -> [String] {
    let names = LocalFile.names(in: "./\(prefix)").filter { ![".git", ".hg", ".svn"].contains($0) }
    return names.flatMap { name -> [String] in
      let path = prefix + name
      var status = stat()
      guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR else { return [path] }
      return [path] + allFiles(below: "\(path)/")
    }
  }

  /// Returns the contents in the git index for files that differ on disk.
  ///
  /// This covers files modified after staging, and files deleted only from the working tree.
  package func stagedContents() -> [(path: String, bytes: [UInt8])] {
    guard isRepository,
      let staged = Self.git("diff", "--cached", "--name-only", "--relative", "-z"),
      let changed = Self.git("diff", "--name-only", "--relative", "-z"),
      let deleted = Self.git("ls-files", "--deleted", "-z")
    else { return [] }
    let both = Set(staged.split(separator: "\0")).intersection(changed.split(separator: "\0"))
      .union(deleted.split(separator: "\0"))
    return both.sorted().compactMap { path in
      guard let result = Self.run(["cat-file", "blob", ":./\(path)"]), result.status == 0 else {
        return nil
      }
      return (String(path), result.output)
    }
  }

  /// Whether `git add --all` would include the file in the next commit.
  package func wouldCommit(_ path: String) -> Bool {
    guard isRepository else { return false }
    // Exit status 1 means that the path is not ignored.
    return Self.run(["check-ignore", "-q", "--", absolutePath(path)])?.status == 1
      && isInsideRepository(path)
  }

  /// Whether a pattern keeps the file out of commits.
  package func ignores(_ path: String) -> Bool {
    isRepository && Self.run(["check-ignore", "-q", "--", absolutePath(path)])?.status == 0
  }

  private func isInsideRepository(_ path: String) -> Bool {
    guard let root = Self.git("rev-parse", "--show-toplevel") else { return false }
    return absolutePath(path).hasPrefix(root.trimming(while: \.isNewline) + "/")
  }

  private func absolutePath(_ path: String) -> String {
    URL(fileURLWithPath: path).resolvingSymlinksInPath().path
  }

  static func git(_ arguments: String...) -> String? {
    guard let result = run(arguments), result.status == 0 else { return nil }
    return String(decoding: result.output, as: UTF8.self)
  }

  static func run(_ arguments: [String]) -> Program.Result? {
    // Remove the variables that git sets in hooks, because they would override the working directory.
    let environment = ProcessInfo.processInfo.environment
      .filter { !["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"].contains($0.key) }
      .map { "\($0.key)=\($0.value)" }.sorted()
    return try? Program(
      ["git"] + arguments, environment: environment, outputLimit: 256 * 1024 * 1024
    ).run()
  }
}
