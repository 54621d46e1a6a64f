package import HelixModel
package import HelixRE2

/// The location of a value in a file.
package struct ValueLocation: Hashable, Sendable {
  /// The zero-based index of the document.
  package var document: Int
  package var steps: [PathStep]
  package var location: SourceLocation
}

/// An error from an operation on a SOPS file.
package enum SOPSProblem: Error, Hashable, Sendable {
  /// The text is invalid for its format.
  case text(Diagnostic)
  case empty(file: String)
  case notEncrypted(file: String)
  /// The file contains ciphertexts but no `sops` block.
  case truncated(file: String)
  case alreadyEncrypted(file: String)
  case metadata(MetadataProblem, file: String)
  /// The file's rule has an invalid pattern, which SOPS would ignore.
  case rule(RE2Problem, SelectionRule, file: String)
  case noDataKey(DataKeyProblem, file: String)
  case value(ValueProblem, ValueLocation)
  case macMissing(file: String)
  /// The MAC was encrypted with a different data key or `lastmodified` time.
  case macNotAuthentic(file: String)
  case macMismatch(file: String)
  /// The plaintext has content that would not survive a round trip through SOPS.
  case obstacles([Diagnostic])
  /// The selection rule matches no value, so the whole file would stay in plaintext.
  case nothingSelected(SelectionRule, file: String)
  case wrap(WrapProblem, file: String)
  /// The requested path does not exist.
  case noSuchPlace([PathStep], file: String)
  /// The path refers to several values instead of one.
  case notOneValue([PathStep], file: String)
  /// The generated file does not decrypt to the original values.
  case roundTripFailed(file: String)
}

extension SOPSProblem {
  /// The exit status that SOPS uses for this error.
  package var exitCode: Int32 {
    switch self {
    case .text, .notEncrypted, .truncated, .metadata, .rule, .wrap: 1
    case .empty: 92
    case .alreadyEncrypted: 203
    case .noDataKey: 128
    case .value: 25
    case .macMissing, .macNotAuthentic, .macMismatch: 51
    case .obstacles, .nothingSelected: 23
    case .noSuchPlace, .notOneValue: 91
    case .roundTripFailed: 4
    }
  }
}

extension SOPSProblem {
  /// The diagnostics for this error.
  ///
  /// They may include file names, paths and recipients, but never secret values.
  package var diagnostics: [Diagnostic] {
    func fileDiagnostics(
      _ file: String, _ summary: String, reason: String, remedy: Remedy? = nil
    ) -> [Diagnostic] {
      [Diagnostic(summary, reason: reason, remedy: remedy, at: .start(of: file))]
    }
    return switch self {
    case .text(let diagnostic): [diagnostic]
    case .obstacles(let diagnostics): diagnostics
    case .value(let problem, let place): [problem.diagnostic(at: place)]
    case .noDataKey(let problem, let file): [problem.diagnostic(in: file)]
    case .metadata(let problem, let file): [problem.diagnostic(in: file)]
    case .wrap(let problem, let file): [problem.diagnostic(in: file)]
    case .rule(let problem, let rule, let file):
      [
        problem.diagnostic(
          in: rule.fieldName, effect: rule.invalidPatternEffect, at: .start(of: file))
      ]
    case .macMissing(let file):
      fileDiagnostics(
        file, "the file has no MAC",
        reason: "without a MAC, added or removed values cannot be detected",
        remedy: "restore the file from git or a backup")
    case .macNotAuthentic(let file):
      fileDiagnostics(
        file, "the file's MAC does not match its data key and lastmodified",
        reason: "lastmodified or mac was changed by hand or by a merge",
        remedy:
          "take the whole file from one side of the merge, then edit it: \(.edit(file))")
    case .macMismatch(let file):
      fileDiagnostics(
        file, "the values do not match the file's MAC",
        reason: "a value was changed, removed, added or moved without SOPS",
        remedy:
          "restore the file from git, then edit it: \(.edit(file))")
    case .empty(let file):
      fileDiagnostics(file, "the file is empty", reason: "there is nothing to encrypt")
    case .notEncrypted(let file):
      fileDiagnostics(
        file, "the file is not encrypted with SOPS", reason: "it has no sops block",
        remedy: "encrypt it: \(.encrypt(file))")
    case .truncated(let file):
      fileDiagnostics(
        file, "the file has encrypted values but no sops block",
        reason: "the file was probably truncated; the sops block at its end contains the data key",
        remedy: "restore the whole file from git or a backup")
    case .alreadyEncrypted(let file):
      fileDiagnostics(
        file, "the file is already encrypted", reason: "it has a sops block",
        remedy: "to change it, run: \(.edit(file))")
    case .nothingSelected(let rule, let file):
      fileDiagnostics(
        file, "nothing in the file would be encrypted",
        reason: "\(rule.fieldName) \"\(rule.text)\" does not select any non-empty value",
        remedy: "correct the rule, or leave the file as plain text")
    case .noSuchPlace(let steps, let file):
      fileDiagnostics(
        file, "\(steps.sopsPath) does not exist in the file",
        reason: "a key or list index in the path was not found",
        remedy: "view the file: \(.view(file))")
    case .notOneValue(let steps, let file):
      fileDiagnostics(
        file, "\(steps.sopsPath) contains multiple values",
        reason: "only a single value can be set",
        remedy: "specify the path of a single value")
    case .roundTripFailed(let file):
      fileDiagnostics(
        file, "the edited file failed verification and was not written",
        reason: "the file uses formatting that cannot be edited in place"
      )
    }
  }
}

extension SourceLocation {
  /// Returns the location used for errors about an entire file.
  static func start(of file: String) -> SourceLocation {
    SourceLocation(file: file, line: 1, column: 1)
  }
}

extension ValueProblem {
  func diagnostic(at place: ValueLocation) -> Diagnostic {
    let path = place.steps.sopsPath
    // Advise repairing the file first, because `secrets set` has to decrypt the whole file.
    let command = FixCommand.set(path, in: place.location.file)
    let restore: Remedy =
      "restore the file from git; to change the value afterwards, run: \(command)"
    let (reason, remedy): (String, Remedy) =
      switch self {
      case .notEncrypted, .notText:
        (
          "the file's encryption rule selects it, but it is in plain text",
          "treat the value as exposed; undo the manual edit, then run: \(command)"
        )
      case .notAuthentic:
        ("it was modified, or moved from another key or another file", restore)
      case .unknownType(let type):
        ("it has the unknown type \"\(type)\"", "use a newer version of helix-infra")
      case .wrongContent(let type):
        ("the decrypted value is not of type \(type)", restore)
      }
    return Diagnostic(
      "cannot decrypt the value at \(path)", reason: reason, remedy: remedy,
      at: place.location)
  }
}
