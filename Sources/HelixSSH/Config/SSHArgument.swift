import HelixModel

/// One argument of ssh's: a letter, with its value where it has one.
struct SSHArgument {
  /// Letters whose value is the rest of the word, or the next one.
  private static let withValue: Set<Unicode.Scalar> = Set("BFIJbcilmop".unicodeScalars)

  let letter: Unicode.Scalar
  /// Nil for letters that have none.
  let value: String?
  /// As it was written.
  let words: [String]

  /// The arguments of a call, which end at `--`.
  static func list(of call: [String]) -> [SSHArgument] {
    var rest = (call.lastIndex(of: "--").map { call[..<$0] } ?? [])[...]
    var list: [SSHArgument] = []
    while let word = rest.popFirst() {
      let letter = word.dropFirst().first ?? "-"
      guard withValue.contains(letter) else {
        // Others may follow in the same word: -4lops is -4 -lops.
        let others = word.dropFirst(2)
        if !others.isEmpty { rest = ["-\(others)"] + rest }
        list.append(SSHArgument(letter: letter, value: nil, words: ["-\(letter)"]))
        continue
      }
      let attached = word.dropFirst(2)
      let next = attached.isEmpty ? rest.popFirst() : nil
      list.append(
        SSHArgument(
          letter: letter, value: next ?? String(attached), words: [word] + (next.map { [$0] } ?? [])
        ))
    }
    return list
  }
}

// MARK: - For another folder
