/// An error, warning or note, with its reason, suggested fix and location.
package struct Diagnostic: Error, Hashable, Sendable, Codable {
  package enum Severity: String, Hashable, Sendable, Codable {
    case error, warning, note
  }

  /// The source location, host or resource that a diagnostic refers to.
  package enum Place: Hashable, Sendable {
    case source(SourceLocation)
    case host(HostName, address: String?)
    case resource(ResourceAddress)
  }

  /// A failed command with its exit status and last output lines, already redacted.
  package struct Evidence: Hashable, Sendable, Codable {
    package var command: String
    package var status: Int?
    package var lastLines: [String]
    /// If `lastLines` is a log, the text by which a known error was recognized in it (not encoded).
    package var diagnosedText: String?
    /// The command that shows more of that log (not encoded).
    package var logCommand: FixCommand?

    private enum CodingKeys: CodingKey { case command, status, lastLines }

    package init(command: String, status: Int?, lastLines: [String]) {
      self.command = command
      self.status = status
      self.lastLines = lastLines
    }
  }

  package var severity: Severity
  /// The problem in one line, in lower case and without a full stop.
  package var summary: String
  /// The cause or impact, printed after `why:`.
  package var reason: String?
  /// The suggested action, printed after `fix:`.
  package var remedy: Remedy?
  package var place: Place?
  package var evidence: Evidence?
  /// The cause, for code that reacts to it (not encoded).
  package var kind: (any DiagnosticKind)? {
    get { storedKind?.value }
    set { storedKind = newValue.map(StoredKind.init) }
  }
  private var storedKind: StoredKind?
  /// The list items to print below the summary (not encoded).
  package var items: [String] = []
  /// Whether an earlier message already reported the problem (not encoded).
  ///
  /// If true, the console omits this diagnostic.
  package var isReported: Bool = false

  private enum CodingKeys: CodingKey { case severity, summary, reason, remedy, place, evidence }

  package init(
    _ summary: String, reason: String? = nil, remedy: Remedy? = nil, at place: Place? = nil,
    evidence: Evidence? = nil, severity: Severity = .error
  ) {
    // A message often quotes a setting, in which a user may have put a key by mistake.
    self.summary = PrivateKeys.hidden(in: summary)
    self.reason = reason.map(PrivateKeys.hidden)
    self.remedy = remedy?.mapText(PrivateKeys.hidden)
    self.place = place
    self.evidence = evidence
    self.severity = severity
  }

  package init(
    _ summary: String, reason: String? = nil, remedy: Remedy? = nil,
    at location: SourceLocation, severity: Severity = .error
  ) {
    self.init(
      summary, reason: reason, remedy: remedy, at: .source(location), severity: severity)
  }
}

extension Diagnostic {
  package var asWarning: Diagnostic {
    var warning = self
    warning.severity = .warning
    return warning
  }

  /// The source location; nil if the diagnostic does not refer to a file.
  package var location: SourceLocation? {
    if case .source(let location) = place { location } else { nil }
  }
}

/// A cause that code can test for.
///
/// The module that detects or handles a cause declares it.
package protocol DiagnosticKind: Hashable, Sendable {}

/// A kind that can be compared, which an existential cannot.
private struct StoredKind: Hashable {
  let value: any DiagnosticKind

  static func == (left: Self, right: Self) -> Bool {
    AnyHashable(left.value) == AnyHashable(right.value)
  }

  func hash(into hasher: inout Hasher) { hasher.combine(value) }
}

/// Independent errors that are reported together, sorted by source location.
package struct Diagnostics: Error, Sendable {
  package let all: [Diagnostic]

  package init(_ all: [Diagnostic]) {
    self.all = all.enumerated().sorted { left, right in
      switch (left.element.location, right.element.location) {
      case (let first?, let second?) where first != second: first < second
      case (.some, nil): true
      case (nil, .some): false
      default: left.offset < right.offset
      }
    }.map(\.element)
  }

  package init(_ one: Diagnostic) {
    all = [one]
  }

  /// Wraps any error; `location` applies only if the error is not already a diagnostic.
  package init(of error: any Error, at location: SourceLocation? = nil) {
    all =
      (error as? Diagnostics)?.all ?? [
        error as? Diagnostic ?? Diagnostic("\(error)", at: location.map(Diagnostic.Place.source))
      ]
  }
}

extension Diagnostic.Place: EnumCodable {
  private struct HostPlace: Codable {
    var name: HostName
    var address: String?
  }

  package func encodeCase(into container: inout KeyedEncodingContainer<AnyCodingKey>) throws {
    switch self {
    case .source(let location): try container.encode(location, as: "source")
    case .host(let name, let address):
      try container.encode(HostPlace(name: name, address: address), as: "host")
    case .resource(let address): try container.encode(address, as: "resource")
    }
  }

  package static func decodeCase(
    _ caseName: AnyCodingKey, from container: KeyedDecodingContainer<AnyCodingKey>
  ) throws -> Diagnostic.Place? {
    switch caseName.stringValue {
    case "source": return .source(try container.decode(SourceLocation.self, forKey: caseName))
    case "host":
      let place = try container.decode(HostPlace.self, forKey: caseName)
      return .host(place.name, address: place.address)
    case "resource": return .resource(try container.decode(ResourceAddress.self, forKey: caseName))
    default: return nil
    }
  }
}

/// A position in a text file.
package struct SourceLocation: Hashable, Sendable, Codable {
  /// The path in the form used by the user, never converted to an absolute path.
  package let file: String
  /// The line number, starting at 1.
  package let line: Int
  /// The column in characters, starting at 1.
  package let column: Int
  /// The number of characters to underline.
  package let length: Int

  /// Creates a location; omit the line and column to refer to the whole file.
  package init(file: String, line: Int = 1, column: Int = 1, length: Int = 1) {
    self.file = file
    self.line = line
    self.column = column
    self.length = length
  }
}

extension SourceLocation: Comparable {
  package static func < (left: SourceLocation, right: SourceLocation) -> Bool {
    (left.file, left.line, left.column) < (right.file, right.line, right.column)
  }
}

extension SourceLocation: CustomStringConvertible {
  package var description: String { "\(file):\(line):\(column)" }
}

/// A value with its source location.
package struct Located<Wrapped: Sendable>: Sendable {
  package var value: Wrapped
  package var location: SourceLocation

  package init(_ value: Wrapped, at location: SourceLocation) {
    self.value = value
    self.location = location
  }
}

extension Located: Equatable where Wrapped: Equatable {}
extension Located: Hashable where Wrapped: Hashable {}
