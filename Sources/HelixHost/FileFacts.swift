import HelixModel
package import HelixPlan

/// The state of a path on a host.
package struct FileState: Sendable, Hashable {
  package enum FileType: String, Sendable {
    case nothing, file, directory, link, other

    /// With its article, for sentences.
    var description: String {
      switch self {
      case .nothing: "nothing"
      case .file: "a file"
      case .directory: "a folder"
      case .link: "a link"
      case .other: "a device, socket or pipe"
      }
    }
  }

  /// A user or a group: one without a name has its number for a name.
  package struct Principal: Sendable, Hashable {
    package var name: String
    package var number: String

    /// Whether a task that writes `wanted` means this one.
    func answers(to wanted: String) -> Bool { wanted == name || wanted == number }
  }

  package var type: FileType
  /// Four octal digits.
  package var mode: String?
  package var owner: Principal?
  package var group: Principal?
  /// The SHA-256 of a file's content, in lower-case hex.
  package var sha256: String?
  /// The keyed fingerprint of a file's content, where that stays on the host.
  package var fingerprint: String?
  /// A file's text, when it is text and short enough to be shown.
  package var content: String?
  /// Where a link points.
  package var target: String?

  package static let nothing = FileState(type: .nothing)

  /// Files up to so many bytes are shown line by line.
  static let mostShownBytes = 65536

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
  /// The state of a path; short text is included for the diff.
  ///
  /// A file's text and a link's target come last, so that they cannot be mistaken for attributes.
  package static func file(_ path: String) -> Fact<FileState> {
    fact(
      "file", path, proof: \.sha256,
      content: """
        sum=$(sha256sum <"$f") && echo "sha256 ${sum%% *}"
        if [ "$helix_size" -le \(FileState.mostShownBytes) ]; then echo; cat "$f"; fi
        """)
  }

  /// The state of a file that holds secrets: its content stays on the host, and so does its
  /// checksum, from which short secrets could be guessed.
  package static func sealedFile(_ path: String) -> Fact<FileState> {
    fact(
      "sealed-file", path, proof: \.fingerprint,
      content: #"sum=$(helix_fingerprint <"$f") && echo "fingerprint $sum""#)
  }

  /// The state of a path, without a file's content.
  package static func fileAttributes(_ path: String) -> Fact<FileState> {
    fact("file-attributes", path, proof: nil, content: ":")
  }

  /// The same for the target of a link.
  package static func followedAttributes(_ path: String) -> Fact<FileState> {
    fact("followed-attributes", path, follows: true, proof: nil, content: ":")
  }

  /// Only the facts that need sha256sum mention it; see `FactRequest.comparesFiles`.
  private static func fact(
    _ name: String, _ path: String, follows: Bool = false,
    proof: (@Sendable (FileState) -> String?)?, content: String
  ) -> Fact<FileState> {
    Fact(
      "\(name):\(path)",
      command: """
        \(ScriptLibrary.fileAttributes)
        f=\(shellQuoted(path))
        helix_attributes "$f" \(follows)
        \(content)
        """,
      parse: { (answer) throws(Diagnostic) in
        let seen = try parse(answer, path: path)
        guard seen.type == .file, let proof, proof(seen) == nil else { return seen }
        throw unclear(path, "sha256sum failed")
      },
      summary: \.summary)
  }

  private static func parse(
    _ answer: FactAnswer, path: String
  ) throws(Diagnostic) -> FileState {
    let output = answer.output
    let gap = output.firstRange(of: "\n\n")
    let head = output[..<(gap?.lowerBound ?? output.endIndex)]
    let body = gap.map { String(output[$0.upperBound...]) }
    let lines = FactLines(String(head))
    guard let type = lines["sort"].flatMap(FileState.FileType.init) else {
      throw unclear(path, "the host's answer ended with status \(answer.status)")
    }
    guard type != .nothing else { return .nothing }
    guard let mode = lines["mode"] else { throw unclear(path, "stat failed") }
    return FileState(
      type: type, mode: mode.zeroPadded(to: 4),
      owner: principal(lines["owner"], lines["uid"]),
      group: principal(lines["group"], lines["gid"]),
      sha256: lines["sha256"], fingerprint: lines["fingerprint"],
      content: type == .file ? body.flatMap { isText($0) ? $0 : nil } : nil,
      target: type == .link ? body.map { String($0.dropLast()) } : nil)
  }

  private static func principal(_ name: String?, _ number: String?) -> FileState.Principal? {
    guard let name, let number else { return nil }
    return FileState.Principal(name: name == "UNKNOWN" ? number : name, number: number)
  }

  /// Bytes that are no text have arrived as replacement characters.
  private static func isText(_ content: String) -> Bool {
    !content.unicodeScalars.contains { $0 == "\u{FFFD}" || $0 == "\0" }
  }

  private static func unclear(_ path: String, _ reason: String) -> Diagnostic {
    Diagnostic("the state of \(path) cannot be read", reason: reason)
  }
}
