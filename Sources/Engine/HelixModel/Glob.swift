/// A shell pattern for names: `*`, `?`, `[seq]` and `[!seq]`, matched against the whole name.
package struct Glob: Hashable, Sendable {
  private enum Token: Hashable, Sendable {
    case literal(Unicode.Scalar)
    case anyCharacter
    case anySequence
    case characterSet([ClosedRange<Unicode.Scalar>], negated: Bool)
  }

  private let tokens: [Token]

  package init(_ pattern: some StringProtocol) {
    var pieces: [Token] = []
    var rest = Substring(pattern)
    while let first = rest.first {
      rest.removeFirst()
      switch first {
      case "*": if pieces.last != .anySequence { pieces.append(.anySequence) }
      case "?": pieces.append(.anyCharacter)
      case "[":
        if let (set, after) = Self.parseSet(in: rest) {
          pieces.append(set)
          rest = after
        } else {
          pieces.append(.literal(first))
        }
      default: pieces.append(.literal(first))
      }
    }
    self.tokens = pieces
  }

  /// Returns whether the text contains a wildcard.
  package static func isPattern(_ text: some StringProtocol) -> Bool {
    text.contains { $0 == "*" || $0 == "?" || $0 == "[" }
  }

  /// Parses the character set after a `[`; returns nil if the closing bracket is missing.
  private static func parseSet(in text: Substring) -> (Token, Substring)? {
    var rest = text
    let isNegated = rest.first == "!"
    if isNegated { rest.removeFirst() }
    // A leading "]" is a member of the set.
    guard let end = rest.dropFirst().firstIndex(of: "]") else { return nil }
    let members = Array(rest[..<end].unicodeScalars)
    var ranges: [ClosedRange<Unicode.Scalar>] = []
    var index = 0
    while index < members.count {
      if index + 2 < members.count, members[index + 1] == "-" {
        if members[index] <= members[index + 2] {
          ranges.append(members[index]...members[index + 2])
        }
        index += 3
      } else {
        ranges.append(members[index]...members[index])
        index += 1
      }
    }
    return (.characterSet(ranges, negated: isNegated), rest[rest.index(after: end)...])
  }

  /// Returns whether the pattern matches the whole name.
  package func matches(_ name: String) -> Bool {
    let name = Array(name.unicodeScalars)
    var piece = 0
    var position = 0
    // The backtracking point: after a mismatch, the last "*" consumes one more character.
    var retry: (piece: Int, position: Int)?
    while position < name.count {
      if piece < tokens.count, tokens[piece] == .anySequence {
        retry = (piece + 1, position)
        piece += 1
      } else if piece < tokens.count, tokenMatches(tokens[piece], name[position]) {
        piece += 1
        position += 1
      } else if let (nextPiece, start) = retry {
        retry = (nextPiece, start + 1)
        piece = nextPiece
        position = start + 1
      } else {
        return false
      }
    }
    return tokens[piece...].allSatisfy { $0 == .anySequence }
  }

  private func tokenMatches(_ piece: Token, _ scalar: Unicode.Scalar) -> Bool {
    switch piece {
    case .literal(let wanted): wanted == scalar
    case .anyCharacter, .anySequence: true
    case .characterSet(let ranges, let negated):
      ranges.contains { $0.contains(scalar) } != negated
    }
  }
}
