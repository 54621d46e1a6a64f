package import HelixModel

/// The name of a query to a host: `machine`, `file:/etc/hosts`.
package struct FactID: Hashable, Sendable, Codable, RawRepresentable {
  package let rawValue: String
  package init(rawValue: String) { self.rawValue = rawValue }
  package init(_ name: String) { rawValue = name }
}

extension FactID: Comparable, CustomStringConvertible, ExpressibleByStringLiteral {
  package init(stringLiteral value: String) { rawValue = value }
  package static func < (left: FactID, right: FactID) -> Bool { left.rawValue < right.rawValue }
  package var description: String { rawValue }
}

extension FactID {
  /// Returns the ID of the same fact when it is read as `user`.
  package func qualified(by user: Become) -> FactID {
    switch user {
    case .root: self
    case .never: FactID("as-login:\(self)")
    case .user(let name): FactID("as:\(name):\(self)")
    }
  }
}

/// What a host answered: exit status and standard output, as they came.
package struct FactAnswer: Hashable, Sendable, Codable {
  package var status: Int
  package var output: String
  /// The reason that an optional request could not run; nil if it ran.
  package var failure: Diagnostic?

  package init(status: Int, output: String) {
    self.status = status
    self.output = output
  }

  /// Creates the answer to an optional request that could not run.
  package init(failure: Diagnostic) {
    self.init(status: 126, output: "")
    self.failure = failure
  }
}

/// The question alone, without the type of its answer: what travels to the host.
package struct FactRequest: Hashable, Sendable, Codable {
  package let id: FactID
  /// POSIX sh, run as `user`, that changes nothing; see `FactPrelude` for the functions it may call.
  ///
  /// Where the fact is asked `together` with others: one line that says what it is about.
  package let command: String
  /// POSIX sh that answers all facts of a host that have it, in one go.
  ///
  /// It reads a line for each, a number and the `command` behind a tab, and prints every answer between
  /// `helix_begin NUMBER` and `helix_end NUMBER STATUS`.
  package let together: String?
  /// Pieces of POSIX sh that run once before all commands that have them, which inherit their definitions.
  ///
  /// They only save repeated work: the command gives the same answer without them. A command or a later piece that
  /// contains a piece, such as a library, is sent without it.
  package let setup: [String]
  package private(set) var user = Become.root
  /// Whether the host still counts as reachable if the command cannot run, for example without sudo.
  package private(set) var isOptional = false

  package init(id: FactID, command: String, together: String? = nil, setup: [String] = []) {
    self.id = id
    self.command = command
    self.together = together
    self.setup = setup
  }

  /// Returns an optional request for the same command as `user`; it has its own ID unless that is root.
  package func optional(as user: Become) -> FactRequest {
    // Another user may have no access to the working directory, which is the login user's home.
    var request =
      user == .root ? self : FactRequest(id: id.qualified(by: user), command: "cd /\n\(command)")
    request.user = user
    request.isOptional = true
    return request
  }

  // The command is long, and the name alone tells requests apart in all but a mistake.
  package func hash(into hasher: inout Hasher) { hasher.combine(id) }
}

/// A query to a host, and the parser of its answer.
package struct Fact<Value: Sendable>: Sendable {
  package let request: FactRequest
  /// - Throws: a `Diagnostic` when the answer makes no sense.
  package let parse: @Sendable (FactAnswer) throws(Diagnostic) -> Value
  /// The value in one line, for people and for noticing that it moved; equal for equal meaning.
  package let summary: @Sendable (Value) -> String

  package init(
    _ id: String, command: String, together: String? = nil, setup: [String] = [],
    parse: @escaping @Sendable (FactAnswer) throws(Diagnostic) -> Value,
    summary: @escaping @Sendable (Value) -> String
  ) {
    request = FactRequest(id: FactID(id), command: command, together: together, setup: setup)
    self.parse = parse
    self.summary = summary
  }
}

/// A fact that a change relied on, and what it was.
package struct UsedFact: Hashable, Sendable, Codable {
  package let host: HostName
  package let fact: FactID
  package let summary: String

  package init(host: HostName, fact: FactID, summary: String) {
    self.host = host
    self.fact = fact
    self.summary = summary
  }

  // Summaries may be long, and a fact of a host rarely has two.
  package func hash(into hasher: inout Hasher) {
    hasher.combine(host)
    hasher.combine(fact)
  }
}

extension UsedFact: Comparable {
  package static func < (left: UsedFact, right: UsedFact) -> Bool {
    (left.host, left.fact) < (right.host, right.fact)
  }
}

/// Shell functions that every fact command may call; the observer sends them ahead of the facts.
package enum FactPrelude {
  /// The shell variable that holds the fingerprint key; never exported.
  package static let keyVariable = "HELIX_KEY"
  /// The shell variable that holds the local time at which the query was sent, in seconds since 1970; empty if unknown.
  ///
  /// The answer of a fact that uses it gets one more line: the local time at which the answer was received.
  package static let nowVariable = "HELIX_NOW"

  /// `helix_fingerprint` reads a value on standard input and prints its keyed fingerprint, by the
  /// construction that `Fingerprinter` describes.
  package static let script = """
    helix_fingerprint() {
      helix_inner=$({ printf '%s:' "$HELIX_KEY"; cat; } | sha256sum) || return
      helix_inner=$(printf '%s:%s' "$HELIX_KEY" "${helix_inner%% *}" | sha256sum) || return
      echo "${helix_inner%% *}"
    }
    """
}

/// All answers of a run; recorded, it makes the same plan again.
package struct Observation: Sendable, Codable {
  /// What one host said.
  package enum HostAnswers: Sendable, Codable {
    case answered([FactID: FactAnswer])
    case unreachable(Diagnostic)
  }

  package var hosts: [HostName: HostAnswers]
  /// The checksums that the release lists give, for the artifacts the hosts' machines need.
  package var checksums: [ArtifactReference: String]
  /// What the age identities of this machine were shown to open; nil when nothing depends on it.
  package var identities: IdentityCheck?

  package init(
    hosts: [HostName: HostAnswers] = [:], checksums: [ArtifactReference: String] = [:],
    identities: IdentityCheck? = nil
  ) {
    self.hosts = hosts
    self.checksums = checksums
    self.identities = identities
  }

  /// The raw answer to a question.
  package func answer(_ id: FactID, on host: HostName) -> FactAnswer? {
    guard case .answered(let answers) = hosts[host] else { return nil }
    return answers[id]
  }

  /// Why a host could not be queried; nil when it was.
  package func unreachableReason(of host: HostName) -> Diagnostic? {
    switch hosts[host] {
    case .answered: nil
    case .unreachable(let diagnostic): diagnostic
    case nil: Diagnostic("\(host) was not queried", at: .host(host, address: nil))
    }
  }
}

extension Observation {
  /// What a host says of a fact, if that can be read, for views of many hosts: were all their answers a reliance of each
  /// resource, a plan would grow with the square of the hosts.
  package func value<Value>(of fact: Fact<Value>, on host: HostName) -> Value? {
    answer(fact.request.id, on: host).flatMap { try? fact.parse($0) }
  }
}

extension Fact {
  /// - Throws: the host's silence, or the parser's complaint.
  package func value(in observation: Observation, of host: HostName) throws(Diagnostic) -> Value {
    guard let answer = observation.answer(request.id, on: host) else {
      throw observation.unreachableReason(of: host)
        ?? Diagnostic("\(host) was not queried for \(request.id)")
    }
    return try parse(answer)
  }
}
