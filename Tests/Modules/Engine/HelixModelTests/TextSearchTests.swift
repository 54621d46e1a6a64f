import HelixModel
import Testing

@Suite("text search")
struct TextSearchTests {
  @Test("finds the same range in a substring as a search of its scalars")
  func firstRange() {
    let parts = ["", "a", "ab", "é", "\u{301}", "\r", "\n"]
    let pairs = parts.flatMap { first in parts.map { first + $0 } }
    for whole in pairs.flatMap({ first in parts.map { "a\(first)\($0)b" } }) {
      let text: Substring = whole.dropFirst().dropLast()
      let scalars = text.unicodeScalars
      let starts = Array(scalars.indices) + [scalars.endIndex]
      let mismatches = pairs.filter { wanted in
        let start = starts.first { scalars[$0...].starts(with: wanted.unicodeScalars) }
        let expected = start.map { $0..<scalars.index($0, offsetBy: wanted.unicodeScalars.count) }
        return text.firstRange(of: wanted) != expected
      }
      #expect(mismatches == [], "\(text.debugDescription)")
    }
  }
}
