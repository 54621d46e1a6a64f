/// The advice after `fix:`, as text with commands: `"list the snapshots: \(.etcdList)"`.
///
/// Put a command at the end of the remedy or before a semicolon, so that users can copy it without any prose.
package struct Remedy: Sendable {
  package enum Part: Sendable {
    case text(String)
    case command(FixCommand)
    /// Text from a saved plan or a run record, whose commands may lack the inventory.
    case stored(String)
  }

  package var parts: [Part]

  package init(parts: [Part]) { self.parts = parts }

  /// The remedy as a run without options prints it; use a `CommandRenderer` first to show it to a user.
  package var text: String {
    parts.map { part in
      switch part {
      case .text(let text), .stored(let text): text
      case .command(let command): command.line
      }
    }.joined()
  }

  package var commands: [FixCommand] {
    parts.compactMap { if case .command(let command) = $0 { command } else { nil } }
  }

  package func replacing(_ old: FixCommand, with new: FixCommand) -> Remedy {
    Remedy(parts: parts.map { if case .command(old) = $0 { .command(new) } else { $0 } })
  }

  /// Transforms the text and the arguments of the commands, for example to redact them.
  package func mapText(_ transform: (String) -> String) -> Remedy {
    Remedy(
      parts: parts.map { part in
        switch part {
        case .text(let text): .text(transform(text))
        case .stored(let text): .stored(transform(text))
        case .command(let command): .command(command.mapText(transform))
        }
      })
  }

  package static func + (left: Remedy, right: Remedy) -> Remedy { "\(left)\(right)" }

  package static func + (left: Remedy, right: FixCommand) -> Remedy { "\(left)\(right)" }
}

extension [Remedy] {
  package func joined(separator: String) -> Remedy {
    dropFirst().reduce(first ?? "") { "\($0)\(separator)\($1)" }
  }
}

/// Completes the commands of a remedy with the options of a run.
package protocol CommandRenderer: Sendable {
  func render(_ remedy: Remedy) -> Remedy
}

/// Suggests one command in place of another, before any other renderer completes it.
package struct CommandSubstitution: CommandRenderer {
  private let old: FixCommand
  private let new: FixCommand
  private let next: (any CommandRenderer)?

  package init(_ old: FixCommand, by new: FixCommand, then next: (any CommandRenderer)? = nil) {
    (self.old, self.new, self.next) = (old, new, next)
  }

  package func render(_ remedy: Remedy) -> Remedy {
    let replaced = remedy.replacing(old, with: new)
    return next?.render(replaced) ?? replaced
  }
}

extension CodingUserInfoKey {
  /// The key of the `CommandRenderer` in an encoder's `userInfo`.
  package static let commandRenderer = CodingUserInfoKey(rawValue: "commandRenderer")
}

/// A remedy is stored as its text, so it equals its decoded form.
extension Remedy: Hashable, Codable {
  package static func == (left: Remedy, right: Remedy) -> Bool { left.text == right.text }

  package func hash(into hasher: inout Hasher) { hasher.combine(text) }

  package init(from decoder: any Decoder) throws { parts = [.stored(try String(from: decoder))] }

  package func encode(to encoder: any Encoder) throws {
    // A plan's steps are run by a later command, which has options of its own.
    let isInStep = encoder.codingPath.contains { $0.stringValue == "graph" }
    let renderer = CodingUserInfoKey.commandRenderer.flatMap { encoder.userInfo[$0] }
    let rendered = isInStep ? nil : (renderer as? any CommandRenderer)?.render(self)
    try (rendered ?? self).text.encode(to: encoder)
  }
}

extension Remedy: ExpressibleByStringInterpolation {
  package struct StringInterpolation: StringInterpolationProtocol {
    fileprivate var parts: [Part] = []

    package init(literalCapacity: Int, interpolationCount: Int) {}

    /// Adjacent texts are joined, so that redaction finds a secret that spans them.
    package mutating func appendLiteral(_ literal: String) {
      if case .text(let last) = parts.last {
        parts[parts.count - 1] = .text(last + literal)
      } else if !literal.isEmpty {
        parts.append(.text(literal))
      }
    }

    package mutating func appendInterpolation(_ value: some CustomStringConvertible) {
      appendLiteral(value.description)
    }

    package mutating func appendInterpolation(_ command: FixCommand) {
      parts.append(.command(command))
    }

    package mutating func appendInterpolation(_ remedy: Remedy) {
      for part in remedy.parts {
        if case .text(let text) = part { appendLiteral(text) } else { parts.append(part) }
      }
    }
  }

  package init(stringLiteral text: String) { parts = text.isEmpty ? [] : [.text(text)] }

  package init(stringInterpolation: StringInterpolation) { parts = stringInterpolation.parts }
}

extension DefaultStringInterpolation {
  @available(*, deprecated, message: "a String loses the commands; build a Remedy, or use `text`")
  package mutating func appendInterpolation(_ remedy: Remedy) { appendLiteral(remedy.text) }

  @available(*, deprecated, message: "a String loses the command; build a Remedy, or use `line`")
  package mutating func appendInterpolation(_ command: FixCommand) { appendLiteral(command.line) }
}
