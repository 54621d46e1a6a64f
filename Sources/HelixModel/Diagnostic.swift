/// What went wrong or is noteworthy, why, how to fix it, and where.
package struct Diagnostic: Error, Hashable, Sendable, Codable {
  package enum Severity: String, Hashable, Sendable, Codable {
    case error, warning, note
  }

  /// Where the trouble is: in a text, on a machine, or at a resource.
  package enum Place: Hashable, Sendable {
    case source(SourceLocation)
    case host(HostName, address: String?)
    case resource(ResourceAddress)
  }

  /// What a command that failed left behind; already redacted.
  package struct Evidence: Hashable, Sendable, Codable {
    package var command: String
    package var status: Int?
    package var lastLines: [String]

    package init(command: String, status: Int?, lastLines: [String]) {
      self.command = command
      self.status = status
      self.lastLines = lastLines
    }
  }

  /// Whether `ansible-playbook` can do what this version cannot.
  package enum Delegation: Hashable, Sendable {
    case never, always
    /// Where it runs earlier plays as well: they may define the variable.
    case afterOthers
  }

  package var severity: Severity
  /// One line: what, lower case, no full stop.
  package var summary: String
  /// Why it is so or why it matters.
  package var reason: String?
  /// What the reader can do.
  package var remedy: String?
  package var place: Place?
  package var evidence: Evidence?
  /// Only of interest while playbooks are read, so that it is not stored.
  package var delegation = Delegation.never
  /// Whether the host key check, the login or sudo failed, which is no sign of a lost host; not stored.
  package var isAccessDenied = false
  /// The entries of a list below the summary; not stored.
  package var items: [String] = []
  /// Whether an earlier message has covered it, so that the console omits it; not stored.
  package var isReported: Bool = false

  private enum CodingKeys: CodingKey { case severity, summary, reason, remedy, place, evidence }

  package init(
    _ summary: String, reason: String? = nil, remedy: String? = nil, at place: Place? = nil,
    evidence: Evidence? = nil, severity: Severity = .error
  ) {
    self.summary = summary
    self.reason = reason
    self.remedy = remedy
    self.place = place
    self.evidence = evidence
    self.severity = severity
  }

  package init(
    _ summary: String, reason: String? = nil, remedy: String? = nil,
    at location: SourceLocation, severity: Severity = .error
  ) {
    self.init(
      summary, reason: reason, remedy: remedy, at: .source(location), severity: severity)
  }
}

extension Diagnostic {
  /// The same, of something that `ansible-playbook` can do.
  package func delegated(_ delegation: Delegation = .always) -> Diagnostic {
    var diagnostic = self
    diagnostic.delegation = delegation
    return diagnostic
  }

  /// The place in a text, if that is where it is.
  package var location: SourceLocation? {
    if case .source(let location) = place { location } else { nil }
  }
}

/// All independent mistakes of one reading, in order of their places.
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

  /// What any error says; one that is not ours gets a place.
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
    _ word: AnyCodingKey, from container: KeyedDecodingContainer<AnyCodingKey>
  ) throws -> Diagnostic.Place? {
    switch word.stringValue {
    case "source": return .source(try container.decode(SourceLocation.self, forKey: word))
    case "host":
      let place = try container.decode(HostPlace.self, forKey: word)
      return .host(place.name, address: place.address)
    case "resource": return .resource(try container.decode(ResourceAddress.self, forKey: word))
    default: return nil
    }
  }
}

/// A place in a text file that a person can jump to.
package struct SourceLocation: Hashable, Sendable, Codable {
  /// The path as the user wrote or would write it, never made absolute.
  package let file: String
  /// One-based.
  package let line: Int
  /// One-based, in characters.
  package let column: Int
  /// How many characters the marker underlines.
  package let length: Int

  /// Without a line and a column, the file as a whole.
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

/// A value and the place where it was written.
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
