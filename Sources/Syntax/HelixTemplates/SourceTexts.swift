package import HelixModel
internal import Synchronization

/// Reads and indexes each source file once, however many diagnostics point into it.
package final class SourceTexts: Sendable {
  private let reader: any SourceReader
  private let cache: Mutex<[ExactText: SourceText?]> = Mutex([:])

  package init(_ reader: any SourceReader) { self.reader = reader }

  /// Returns nil if the file cannot be read.
  package func text(of path: String) -> SourceText? {
    cache.withLock { (cache: inout [ExactText: SourceText?]) -> SourceText? in
      if let known = cache[ExactText(path)] { return known }
      let text: SourceText? = (try? reader.text(of: path)).map { SourceText($0, file: path) }
      cache.updateValue(text, forKey: ExactText(path))
      return text
    }
  }
}
