package import HelixModel
internal import Synchronization

/// Reads and indexes each source file once, however many diagnostics point into it.
package final class SourceTexts: Sendable {
  private let reader: any SourceReader
  private let files: Mutex<[ExactText: SourceText]> = Mutex([:])

  package init(_ reader: any SourceReader) { self.reader = reader }

  /// Returns nil if the file does not exist.
  package func file(at path: String) throws(Diagnostic) -> SourceText? {
    if let known: SourceText = files.withLock({ $0[ExactText(path)] }) { return known }
    let file: SourceText? = try reader.text(of: path).map { SourceText($0, file: path) }
    files.withLock { $0[ExactText(path)] = file }
    return file
  }
}
