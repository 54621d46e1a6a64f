import HelixModel
package import HelixPlan

/// The state of a path on a host.
package struct FileState: Sendable, Hashable {
  package enum FileType: String, Sendable {
    case nothing, file, directory, link, other

    /// A description for messages, such as "a directory".
    var description: String {
      switch self {
      case .nothing: "nothing"
      case .file: "a file"
      case .directory: "a directory"
      case .link: "a symlink"
      case .other: "a device, socket or pipe"
      }
    }
  }

  /// A user or group.
  ///
  /// If the user or group has no name, `name` holds the numeric ID.
  package struct Principal: Sendable, Hashable {
    package var name: String
    package var number: String

    /// Whether `wanted` is the name or numeric ID of this user or group.
    func matches(_ wanted: String) -> Bool { wanted == name || wanted == number }
  }

  package var type: FileType
  /// The file mode, as four octal digits.
  package var mode: String?
  package var owner: Principal?
  package var group: Principal?
  /// The SHA-256 of a file's content, in lower-case hex.
  package var sha256: String?
  /// The keyed fingerprint of a file whose content must not leave the host.
  package var fingerprint: String?
  /// The content of a text file of at most `maxDiffBytes` that differs from the desired content.
  package var content: String?
  /// The target of a symlink.
  package var target: String?
  /// Whether the path is a directory or a symlink to one.
  var resolvesToDirectory = false

  package static let nothing = FileState(type: .nothing)

  /// The maximum size of a file that is shown as a line diff.
  static let maxDiffBytes = 65536

  var summary: String {
    guard type != .nothing else { return "absent" }
    let attributes = "\(type.rawValue) \(mode ?? "") \(owner?.name ?? ""):\(group?.name ?? "")"
    if let sha256 { return "\(attributes) sha256 \(sha256)" }
    if let fingerprint { return "\(attributes) fingerprint \(fingerprint)" }
    guard let target else { return attributes }
    return "\(attributes) to \(target.replacing("\n", with: "\\n"))"
  }
}

extension Fact where Value == FileState {
  /// The state of a path, including the content of a small text file for use in a diff.
  ///
  /// The command prints the file content or link target last, so that neither can be mistaken for an attribute.
  /// It omits the content of a file that has the checksum `desired`.
  package static func file(_ path: String, desired: String = "") -> Fact<FileState> {
    fact(
      "file", path, checksum: \.sha256,
      content: """
        sum=$(sha256sum <"$f") && echo "sha256 ${sum%% *}"
        [ "${sum%% *}" = '\(desired)' ] ||
        if [ "$helix_size" -le \(FileState.maxDiffBytes) ]; then echo; cat "$f"; fi
        """)
  }

  /// The state of a file that contains secrets.
  ///
  /// The state has a keyed fingerprint instead of content. A plain checksum would expose short secrets.
  package static func secretFile(_ path: String) -> Fact<FileState> {
    fact(
      "sealed-file", path, checksum: \.fingerprint,
      content: #"sum=$(helix_fingerprint <"$f") && echo "fingerprint $sum""#)
  }

  /// The state of a path, without a file's content.
  package static func fileAttributes(_ path: String) -> Fact<FileState> {
    fact("file-attributes", path, checksum: nil, content: ":")
  }

  /// The state of a path after following symlinks, without a file's content.
  package static func followedAttributes(_ path: String) -> Fact<FileState> {
    fact("followed-attributes", path, follows: true, checksum: nil, content: ":")
  }

  /// Builds a fact that reads the state of a path.
  private static func fact(
    _ name: String, _ path: String, follows: Bool = false,
    checksum: (@Sendable (FileState) -> String?)?, content: Script
  ) -> Fact<FileState> {
    Fact(
      "\(name):\(path)",
      command: """
        : inline
        \(checksum == nil ? "" : Script(.checksums))
        \(ScriptLibrary.fileAttributes)
        f=\(shellQuoted(path))
        if helix_attributes "$f" \(follows); then
        \(content)
        fi
        """,
      parse: { (answer) throws(Diagnostic) in
        let observed = try parse(answer, path: path)
        guard observed.type == .file, let checksum, checksum(observed) == nil else {
          return observed
        }
        throw unreadableStateError(path, "sha256sum failed")
      },
      summary: \.summary)
  }

  private static func parse(
    _ answer: FactAnswer, path: String
  ) throws(Diagnostic) -> FileState {
    let output = answer.output
    let separator = output.firstRange(of: "\n\n")
    let head = output[..<(separator?.lowerBound ?? output.endIndex)]
    let body = separator.map { String(output[$0.upperBound...]) }
    let lines = FactLines(String(head))
    guard let type = lines["sort"].flatMap(FileState.FileType.init) else {
      throw unreadableStateError(path, "the query exited with status \(answer.status)")
    }
    guard type != .nothing else { return .nothing }
    guard let mode = lines["mode"] else { throw unreadableStateError(path, "stat failed") }
    return FileState(
      type: type, mode: mode.zeroPadded(to: 4),
      owner: principal(lines["owner"], lines["uid"]),
      group: principal(lines["group"], lines["gid"]),
      sha256: lines["sha256"], fingerprint: lines["fingerprint"],
      content: type == .file ? body.flatMap { isText($0) ? $0 : nil } : nil,
      target: type == .link ? body.map { String($0.unicodeScalars.dropLast()) } : nil,
      resolvesToDirectory: type == .directory || lines["target"] == "directory")
  }

  private static func principal(_ name: String?, _ number: String?) -> FileState.Principal? {
    guard let name, let number else { return nil }
    return FileState.Principal(name: name == "UNKNOWN" ? number : name, number: number)
  }

  /// Whether the content is text.
  ///
  /// Invalid UTF-8 appears in the content as replacement characters, because the content has already been decoded.
  private static func isText(_ content: String) -> Bool {
    !content.unicodeScalars.contains { $0 == "\u{FFFD}" || $0 == "\0" }
  }

  private static func unreadableStateError(_ path: String, _ reason: String) -> Diagnostic {
    Diagnostic("cannot read the state of \(path)", reason: reason)
  }
}
