import Glibc
import HelixModel

/// Makes Git ignore one file, and no other file of the user.
package struct GitExclusion {
  /// Matches the temporary files that a killed process leaves.
  private static let draftPattern: String = ".*.helix-new-*"

  private let folder: String
  private let name: String

  /// The file's directory must exist.
  package init(_ path: String) {
    let parent: String = path.contains("/") ? "\(path.parentPath)/" : "."
    (folder, name) = (LocalFile.realPath(parent) ?? parent, path.baseName)
  }

  /// Returns false if Git would still commit the file, because it tracks it.
  ///
  /// Outside a repository, only the project and a directory that helix-infra has created get a `.gitignore`, because
  /// they may become part of one.
  @discardableResult
  package func add(isFolderNew: Bool = false) throws(SystemError) -> Bool {
    guard let isIgnored = check() else {
      if isFolderNew || "\(folder)/".hasPrefix("\(LocalFile.workingFolder)/") {
        try addToGitignore()
      }
      return true
    }
    if isIgnored { return true }
    guard GitWorkingTree.git("-C", folder, "ls-files", "--", ":(literal)\(name)") == "" else {
      return false
    }
    // The clone's own list leaves the working tree unchanged. It may be read-only, and a `!` pattern overrides it.
    let lines: [String] = plainLines(
      GitWorkingTree.git("-C", folder, "rev-parse", "--git-path", "info/exclude", "--show-prefix")
        ?? "")
    if let list = lines.first {
      try? append(
        lines.dropFirst().joined() + name, to: list.hasPrefix("/") ? list : "\(folder)/\(list)")
    }
    if check() == false { try addToGitignore() }
    return true
  }

  /// Returns whether Git ignores the file; nil outside a repository.
  private func check() -> Bool? {
    let status: Int? = GitWorkingTree.run(["-C", folder, "check-ignore", "-q", "--", "./\(name)"])?
      .status
    return status == 0 || status == 1 ? status == 0 : nil
  }

  private func addToGitignore() throws(SystemError) { try append(name, to: "\(folder)/.gitignore") }

  /// Adds the pattern for a path to a list, unless the list has it or ignores everything.
  private func append(_ path: String, to list: String) throws(SystemError) {
    // A pattern cannot have a line break.
    let escaped: [String] = path.unicodeScalars.map { (scalar: Unicode.Scalar) -> String in
      scalar == "\n" || scalar == "\r"
        ? "?" : #"\*?[ "#.unicodeScalars.contains(scalar) ? "\\\(scalar)" : "\(scalar)"
    }
    let old: [UInt8] = try LocalFile.read(list) ?? []
    let lines: [String] = plainLines(String(decoding: old, as: UTF8.self))
    guard lines != ["*"] else { return }
    let missing: [String] = [Self.draftPattern, "/" + escaped.joined()].filter {
      !lines.contains($0)
    }
    guard !missing.isEmpty else { return }
    let added = Array(
      (((old.last ?? 0x0A) == 0x0A ? "" : "\n") + missing.map { "\($0)\n" }.joined()).utf8)
    try LocalFile.createSharedDirectory(list.parentPath)
    try access(list, F_OK) == 0
      ? LocalFile.append(added, to: list) : LocalFile.create(list, added, mode: 0o644)
  }
}
