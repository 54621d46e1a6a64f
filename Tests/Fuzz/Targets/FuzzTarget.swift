import Foundation

/// A parser of untrusted input, with its seed corpus.
package struct FuzzTarget: Sendable {
  package let name: String
  /// Format-specific tokens that the mutator inserts.
  ///
  /// These tokens reach more parser states than random bytes do.
  package let dictionary: [String]
  /// Parses one input.
  ///
  /// The closure must not crash on invalid input.
  package let read: @Sendable ([UInt8]) -> Void

  package init(
    _ name: String, dictionary: [String], read: @escaping @Sendable ([UInt8]) -> Void
  ) {
    (self.name, self.dictionary, self.read) = (name, dictionary, read)
  }

  /// Returns the seed inputs, sorted by file name.
  package func corpus() throws -> [[UInt8]] {
    let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
      .deletingLastPathComponent().appendingPathComponent("Corpus/\(name)")
    let names = try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted()
    return try names.map { [UInt8](try Data(contentsOf: folder.appendingPathComponent($0))) }
  }
}
