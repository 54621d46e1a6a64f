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
      return StringLiterals(source).literals.map { (file: path, text: $0) }
    }
  }()

  private(set) var literals: [String] = []
  private var remainingBytes: ArraySlice<UInt8>

  init(_ source: String) {
    remainingBytes = Array(source.utf8)[...]
    while !remainingBytes.isEmpty { skipToken() }
  }

  private mutating func consume(_ text: String) -> Bool {
    guard remainingBytes.starts(with: text.utf8) else { return false }
    remainingBytes = remainingBytes.dropFirst(text.utf8.count)
    return true
  }

  private mutating func skip(through text: String) {
    while !remainingBytes.isEmpty, !consume(text) { remainingBytes = remainingBytes.dropFirst() }
  }

  private mutating func skipSpace() {
    remainingBytes = remainingBytes.drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\n") }
  }

  private mutating func skipToken() {
    guard let first = remainingBytes.first, "/\"#".utf8.contains(first) else {
      remainingBytes = remainingBytes.dropFirst()
      return
    }
    if consume("//") {
      skip(through: "\n")
    } else if consume("\"\"\"") || consume("#\"\"\"") {
      skip(through: "\"\"\"")
    } else if consume("#\"") {
      skip(through: "\"#")
    } else if consume("\"") {
      let text = readConcatenation()
      literals.append(text)
    } else {
      remainingBytes = remainingBytes.dropFirst()
    }
  }

  private mutating func readConcatenation() -> String {
    let text = readLiteral()
    skipSpace()
    guard consume("+ ") else { return text }
    return text + (consume("\"") ? readConcatenation() : "VALUE")
  }

  private mutating func readLiteral() -> String {
    var bytes: [UInt8] = []
    while let byte = remainingBytes.popFirst(), byte != UInt8(ascii: "\""),
      byte != UInt8(ascii: "\n")
    {
      if byte != UInt8(ascii: "\\") {
        bytes.append(byte)
      } else if consume("(") {
        skipInterpolation()
        bytes += "VALUE".utf8
      } else if let escaped = remainingBytes.popFirst() {
        bytes.append(escaped == UInt8(ascii: "n") ? UInt8(ascii: "\n") : escaped)
      }
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  private mutating func skipInterpolation() {
    while !remainingBytes.isEmpty, !consume(")") {
      if consume("(") { skipInterpolation() } else { skipToken() }
    }
  }
}
