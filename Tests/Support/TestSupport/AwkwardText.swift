import Foundation

/// A deterministic, portable random number generator (SplitMix64).
///
/// Set `HELIX_SEED` to vary the seeds of all tests and explore new cases.
package struct SeededGenerator: RandomNumberGenerator, Sendable {
  private var state: UInt64

  private static let seedOffset =
    ProcessInfo.processInfo.environment["HELIX_SEED"].flatMap { UInt64($0) } ?? 0

  package init(seed: UInt64) { state = seed &+ Self.seedOffset &* 0x1_0000_0001 }

  package mutating func next() -> UInt64 {
    state &+= 0x9e37_79b9_7f4a_7c15
    var mixed = state
    mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
    return mixed ^ (mixed >> 31)
  }
}

/// Generates random strings of characters that are special to shells, YAML, JSON or Swift's `Character`.
///
/// - Parameters:
///   - count: The number of strings.
///   - seed: The seed, which determines the strings.
///   - unwanted: Characters to exclude because the code under test rejects them.
/// - Returns: The strings, which may include the empty string.
package func awkwardTexts(
  _ count: Int, seed: UInt64, without unwanted: Set<Unicode.Scalar> = []
) -> [String] {
  let usable = awkwardParts.filter { unwanted.isDisjoint(with: $0.unicodeScalars) }
  var random = SeededGenerator(seed: seed)
  return (0..<count).map { _ in
    (0..<Int.random(in: 0...12, using: &random))
      .map { _ in usable[Int.random(in: usable.indices, using: &random)] }.joined()
  }
}

private let awkwardParts = [
  // Quotation marks, with and without a combining mark. A quote and a combining mark form a single `Character`.
  "'", "\"", "`", "'\u{301}", "'\u{FE0F}", "'\u{200D}", "'\u{E31}", "\"\u{5B0}", "\\\u{301}",
  "$(touch odd)", "`touch odd`", "$HOME", "${x}", "\\", "\\n", "%s", "%", "!", "*", "?", "~", "&",
  ";",
  "|", ">", "<", "(", ")", "#", " #", "# ", ":", ": ", "- ", "-", "[", "]", ",", "=", "@", "/", ".",
  "\r\n", "\r", "\n", "\t", " ", "\u{1B}[31m", "\u{7}", "\u{7F}", "\u{85}", "\u{A0}", "\u{2028}",
  "\u{FEFF}", "yes", "no", "null", "0644", "1e3", "true", "~", "é", "e\u{301}", "ß", "中", "😀",
  "👩‍👩‍👧", "a", "B", "7",
]
