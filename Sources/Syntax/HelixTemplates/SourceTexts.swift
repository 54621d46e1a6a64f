package import HelixModel
internal import Synchronization

/// Reads and indexes each source file once, however many diagnostics point into it.
package final class SourceTexts: Sendable {
  private let reader: any SourceReader
  private let files: Mutex<[ExactText: Result<SourceText?, Diagnostic>]> = Mutex([:])

  package init(_ reader: any SourceReader) { self.reader = reader }

  /// Returns nil if the file does not exist.
  package func file(at path: String) throws(Diagnostic) -> SourceText? {
    if let known = files.withLock({ $0[ExactText(path)] }) { return try known.get() }
    let file: Result<SourceText?, Diagnostic> = Result(catching: { () throws(Diagnostic) in
      try reader.text(of: path).map { SourceText($0, file: path) }
    })
    files.withLock { $0[ExactText(path)] = file }
    return try file.get()
  }
}
