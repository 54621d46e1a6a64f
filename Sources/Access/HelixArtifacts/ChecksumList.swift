internal import Dispatch
internal import HelixModel

/// A release's list of checksums, as `sha256sum` writes it.
struct ChecksumList: Sendable, Equatable {
  /// A syntax error in a checksum list.
  struct ParseError: Error, Equatable {
    /// The line number, starting at 1.
    let line: Int
  }

  private let sums: [String: String]

  /// Parses a checksum list.
  ///
  /// Throws if any line is invalid, because the download may have been truncated.
  init(_ text: String) throws(ParseError) {
    var lines = text.split(separator: "\n", omittingEmptySubsequences: false)
    // Require a final newline. Without it, the last file name may be truncated.
    guard let last = lines.popLast(), last.isEmpty, !lines.isEmpty else {
      throw ParseError(line: max(lines.count, 1))
    }
    var sums: [String: String] = [:]
    for (index, line) in lines.enumerated() {
      guard let (name, sum) = Self.parseEntry(line), sums[name] == nil || sums[name] == sum else {
        throw ParseError(line: index + 1)
      }
      sums[name] = sum
    }
    self.sums = sums
  }

  /// The checksum of a file, in lower-case hex.
  subscript(file: String) -> String? { sums[file] }

  /// The listed file names, sorted.
  var files: [String] { sums.keys.sorted() }

  /// Parses one line: 64 hex digits, a space, a second space or `*` for binary mode, and a file name.
  private static func parseEntry(_ line: Substring) -> (name: String, sum: String)? {
    let bytes = Array(line.utf8)
    guard bytes.count > 66, bytes[..<64].allSatisfy("0123456789abcdef".utf8.contains),
      bytes[64] == 0x20, bytes[65] == 0x20 || bytes[65] == 0x2A
    else { return nil }
    let name = String(decoding: bytes[66...], as: UTF8.self)
    guard !name.utf8.contains(where: { $0 <= 0x20 || $0 == 0x2F || $0 == 0x5C }) else {
      return nil
    }
    return (name, String(decoding: bytes[..<64], as: UTF8.self))
  }
}

/// Runs blocking work on a separate thread.
func blocking<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
  await withCheckedContinuation { continuation in
    DispatchQueue.global().async { continuation.resume(returning: work()) }
  }
}
