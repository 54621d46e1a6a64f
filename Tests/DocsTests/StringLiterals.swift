import Foundation
import TestSupport

/// The single-line string literals of the product's Swift files, as a user would read them.
///
/// Literals that are joined with `+` count as one, and each interpolated or appended value becomes `VALUE`.
struct StringLiterals {
  static let all: [(file: String, text: String)] = {
    let sources = repository.appending(path: "Sources")
    let paths = (try? FileManager.default.subpathsOfDirectory(atPath: sources.path)) ?? []
    return paths.filter { $0.hasSuffix(".swift") }.sorted().flatMap { path in
      let source = (try? String(contentsOf: sources.appending(path: path), encoding: .utf8)) ?? ""
      return StringLiterals(source).found.map { (file: path, text: $0) }
    }
  }()

  private(set) var found: [String] = []
  private var rest: ArraySlice<UInt8>

  init(_ source: String) {
    rest = Array(source.utf8)[...]
    while !rest.isEmpty { skipToken() }
  }

  private mutating func take(_ text: String) -> Bool {
    guard rest.starts(with: text.utf8) else { return false }
    rest = rest.dropFirst(text.utf8.count)
    return true
  }

  private mutating func skip(through text: String) {
    while !rest.isEmpty, !take(text) { rest = rest.dropFirst() }
  }

  private mutating func skipSpace() {
    rest = rest.drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\n") }
  }

  private mutating func skipToken() {
    guard let first = rest.first, "/\"#".utf8.contains(first) else {
      rest = rest.dropFirst()
      return
    }
    if take("//") {
      skip(through: "\n")
    } else if take("\"\"\"") || take("#\"\"\"") {
      skip(through: "\"\"\"")
    } else if take("#\"") {
      skip(through: "\"#")
    } else if take("\"") {
      let text = concatenation()
      found.append(text)
    } else {
      rest = rest.dropFirst()
    }
  }

  private mutating func concatenation() -> String {
    let text = literal()
    skipSpace()
    guard take("+ ") else { return text }
    return text + (take("\"") ? concatenation() : "VALUE")
  }

  private mutating func literal() -> String {
    var bytes: [UInt8] = []
    while let byte = rest.popFirst(), byte != UInt8(ascii: "\""), byte != UInt8(ascii: "\n") {
      if byte != UInt8(ascii: "\\") {
        bytes.append(byte)
      } else if take("(") {
        skipInterpolation()
        bytes += "VALUE".utf8
      } else if let escaped = rest.popFirst() {
        bytes.append(escaped == UInt8(ascii: "n") ? UInt8(ascii: "\n") : escaped)
      }
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  private mutating func skipInterpolation() {
    while !rest.isEmpty, !take(")") {
      if take("(") { skipInterpolation() } else { skipToken() }
    }
  }
}
