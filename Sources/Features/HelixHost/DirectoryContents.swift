import HelixModel
import HelixPlan

/// The entries of a directory tree, grouped by type, mode and owner.
///
/// Used by `file` tasks that set `recurse`.
struct DirectoryContents: Sendable {
  /// The entries that share a type, mode and owner.
  struct Group: Sendable {
    /// The attributes common to all entries in the group, without content or link target.
    var observed: FileState
    var count: Int
  }

  let groups: [Group]
  /// The path and state of each symlink target outside the tree.
  let externalTargets: [(path: String, observed: FileState)]

  var states: [FileState] { groups.map(\.observed) + externalTargets.map(\.observed) }

  static func fact(_ path: String) -> Fact<DirectoryContents> {
    Fact(
      "folder-contents:\(path)",
      command: .directoryContents(path: path),
      parse: { answer throws(Diagnostic) in
        guard answer.status == 0 else {
          throw Diagnostic(
            "cannot read the contents of \(path)",
            reason: "find exited with status \(answer.status)")
        }
        return DirectoryContents(
          groups: answer.lines.compactMap(Group.init),
          externalTargets: FactLines(answer.output).all("target").compactMap(parseTarget))
      },
      summary: { contents in
        contents.groups.map { "\($0.count) \($0.observed.summary)" }.joined(separator: ", ")
      })
  }

  private static func parseTarget(_ line: String) -> (path: String, observed: FileState)? {
    guard let start = line.firstIndex(of: "/"), let observed = parseState(words(of: line[..<start]))
    else {
      return nil
    }
    return (String(line[start...]), observed)
  }

  /// Parses a file type, a mode, the user and group IDs, and the user and group names.
  ///
  /// If a name is missing or contains spaces, the IDs are used as the names.
  fileprivate static func parseState(_ words: [String]) -> FileState? {
    guard words.count >= 4 else { return nil }
    let type: FileState.FileType =
      switch words[0] {
      case "d": .directory
      case "f": .file
      case "l": .link
      default: .other
      }
    let names = words.count == 6 ? 4 : 2
    return FileState(
      type: type, mode: words[1].zeroPadded(to: 4),
      owner: .init(name: words[names], number: words[2]),
      group: .init(name: words[names + 1], number: words[3]))
  }
}

extension DirectoryContents.Group {
  fileprivate init?(_ line: Substring) {
    let words = line.split(separator: " ").map(String.init)
    guard let count = words.first.flatMap({ Int($0) }),
      let observed = DirectoryContents.parseState(Array(words.dropFirst()))
    else { return nil }
    self.init(observed: observed, count: count)
  }
}

extension FileAttributes {
  /// Counts the entries in a directory tree whose attributes differ from the requested ones.
  ///
  /// A symlink has an owner but no mode.
  func mismatchCount(in contents: DirectoryContents) -> Int {
    contents.groups.filter { group in
      differences(from: group.observed).contains {
        group.observed.type != .link || $0.name != "mode"
      }
    }.reduce(0) { $0 + $1.count }
  }

  /// Returns the first symlink target outside the tree whose attributes differ from the requested ones.
  func mismatchedTarget(in contents: DirectoryContents) -> String? {
    contents.externalTargets.first { !differences(from: $0.observed).isEmpty }?.path
  }
}
