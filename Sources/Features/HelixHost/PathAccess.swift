import HelixModel
import HelixPlan

/// The access that a user has to a path, before any task runs.
struct PathAccess: Sendable {
  /// The attributes of a file or directory; users and groups are names or numeric IDs.
  struct Entry: Sendable {
    var mode: Int
    var owner: String
    var group: String
  }

  /// The nearest existing parent directory visible to the user.
  let parent: String
  let parentEntry: Entry
  /// The attributes of the path; nil if it does not exist or is not visible.
  let entry: Entry?
  private let flags: [String]

  /// Whether the user can check that the path exists.
  var isVisible: Bool { flags.contains("searchable") }
  var isParentWritable: Bool { isVisible && flags.contains("writable") }
  var isReadable: Bool { isVisible && !flags.contains("unreadable") }
  /// Whether a directory contains entries that the user cannot change or remove.
  var hasUnmodifiableContents: Bool { flags.contains("foreign-contents") }
  var resolvesToDirectory: Bool { flags.contains("directory") }
  var isLink: Bool { flags.contains("link") }

  static func fact(_ path: String, follows: Bool, includesContents: Bool) -> Fact<PathAccess> {
    Fact(
      "access\(follows ? "-followed" : "")\(includesContents ? "-below" : ""):\(path)",
      command: .pathAccess(path: path, follows: follows, includesContents: includesContents),
      parse: { answer throws(Diagnostic) in
        let lines = FactLines(answer.output)
        guard let parent = lines["parent"], let parentEntry = parseEntry(lines["parent-state"])
        else {
          throw Diagnostic("cannot read the permissions of \(path)", reason: "stat failed")
        }
        return PathAccess(
          parent: parent, parentEntry: parentEntry, entry: parseEntry(lines["state"]),
          flags: lines.all("is"))
      },
      summary: { "\($0.parent): \($0.flags.joined(separator: ", "))" })
  }

  private static func parseEntry(_ line: String?) -> Entry? {
    let words = (line ?? "").split(separator: " ").map(String.init)
    guard words.count == 3, let mode = Int(words[0], radix: 8) else { return nil }
    return Entry(mode: mode, owner: words[1], group: words[2])
  }
}

extension Account {
  func owns(_ entry: PathAccess.Entry) -> Bool { user.matches(entry.owner) }

  /// Whether the mode of a directory lets the user create and remove its entries.
  func canWrite(in directory: PathAccess.Entry) -> Bool {
    let shift = owns(directory) ? 6 : isMember(of: directory.group) ? 3 : 0
    return (directory.mode >> shift) & 0o3 == 0o3
  }
}
