import Foundation

/// The `helix_` functions that a shell script defines and calls.
package struct ShellCalls {
  package private(set) var defined: Set<String> = []
  package private(set) var called: Set<String> = []

  /// The words after which a command starts.
  private static let keywords: Set<String> = ["if", "then", "else", "elif", "do", "while", "until"]

  package init(_ script: String) {
    var isContinued = false
    for line in Array(script.utf8).split(separator: 0x0A) {
      defer { isContinued = line.last == UInt8(ascii: "\\") }
      guard line.first(where: { $0 != 0x20 }) != UInt8(ascii: "#") else { continue }
      var position = line.startIndex
      while position < line.endIndex {
        let word = line[position...].prefix(while: Self.isWordByte)
        if word.starts(with: "helix_".utf8) { add(word, in: line, isContinued: isContinued) }
        position = word.endIndex + 1
      }
    }
  }

  private mutating func add(
    _ word: ArraySlice<UInt8>, in line: ArraySlice<UInt8>, isContinued: Bool
  ) {
    let name = String(decoding: word, as: UTF8.self)
    let after = line[word.endIndex...]
    guard !after.starts(with: "()".utf8) else {
      defined.insert(name)
      return
    }
    guard after.first.map(" ;)".utf8.contains) ?? true else { return }
    let before = String(decoding: line[..<word.startIndex], as: UTF8.self)
    let words = before.split(separator: " ").map(String.init)
    guard let last = words.last else {
      if !isContinued { called.insert(name) }
      return
    }
    let startsCommand =
      Self.keywords.contains(last) || last == "{" || last.last.map(";|&!()".contains) == true
    let isArithmetic = before.contains("$((") && !before.contains("))")
    if startsCommand && !isArithmetic || words.dropLast().last == "helix_each" {
      called.insert(name)
    }
  }

  private static func isWordByte(_ byte: UInt8) -> Bool {
    byte == 0x5F || byte >= 0x30 && byte <= 0x39 || byte | 0x20 >= 0x61 && byte | 0x20 <= 0x7A
  }
}
