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

/// The exit status and unparsed stdout of a fact's command.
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

/// The part of a `Fact` that is sent to the host: its command, without the parser.
package struct FactRequest: Hashable, Sendable {
  package let id: FactID
  /// A read-only POSIX shell script that runs as `user`; see `FactPrelude` for the functions it may call.
  ///
  /// The script runs in a subshell, unless its first line is `: inline`. An inline script must not exit, must leave the
  /// shell's directory, options and IFS unchanged, and must assign its variables before it reads them.
  ///
  /// If `batchScript` is set, it is instead one line of input for the batch script.
  package let program: Script
  /// A POSIX shell script that answers several requests in one batch.
  ///
  /// A host's requests are batched if they have the same script.
  ///
  /// The script reads one line per request: a number, a tab and the `program`. It prints each answer between
  /// `helix_begin NUMBER` and `helix_end NUMBER STATUS`. Like a command, it can be inline.
  package let batchScript: Script?
  /// A script that runs once for all requests that have it; they then do not load its libraries again.
  ///
  /// This is only an optimization: the program returns the same answer without it.
  package let setup: Script?
  /// The rules for the `RawText` in the output.
  package let redaction: (any RawTextRedaction)?
  package private(set) var user = Become.root
  /// Whether the host still counts as reachable if the command cannot run, for example without sudo.
  package private(set) var isOptional = false

  package init(
    id: FactID, command: Script, batchScript: Script? = nil, setup: Script? = nil,
    redaction: (any RawTextRedaction)? = nil
  ) {
    self.id = id
    program = command
    self.batchScript = batchScript
    self.setup = setup
    self.redaction = redaction
  }

  /// The text of `program`.
  package var command: String { renderScript(program) }

  /// Returns an optional request that runs the command as `user`.
  ///
  /// For a non-root user, the request gets a user-specific ID.
  package func optional(as user: Become) -> FactRequest {
    // Change to /, because another user may have no access to the login user's home directory.
    var request = self
    if user != .root {
      request = FactRequest(
        id: id.qualified(by: user), command: batchScript == nil ? "cd /\n\(program)" : program,
        batchScript: batchScript.map { "cd /\n\($0)" }, redaction: redaction)
    }
    request.user = user
    request.isOptional = true
    return request
  }

  package static func == (left: FactRequest, right: FactRequest) -> Bool {
    (left.id, left.program, left.batchScript, left.setup, left.user, left.isOptional)
      == (right.id, right.program, right.batchScript, right.setup, right.user, right.isOptional)
      && left.redaction.map { AnyHashable($0) } == right.redaction.map { AnyHashable($0) }
  }

  // Hash only the ID: commands are long, and different requests share an ID only by mistake.
  package func hash(into hasher: inout Hasher) { hasher.combine(id) }
}

/// A query to a host, and the parser of its answer.
package struct Fact<Value: Sendable>: Sendable {
  package let request: FactRequest
  /// Parses the answer, and throws a `Diagnostic` if it is invalid.
  package let parse: @Sendable (FactAnswer) throws(Diagnostic) -> Value
  /// Formats the value as one line for display and change detection.
  ///
  /// Equivalent values must have equal summaries.
  package let summary: @Sendable (Value) -> String

  package init(
    _ id: String, command: Script, batchScript: Script? = nil, setup: Script? = nil,
    redaction: (any RawTextRedaction)? = nil,
    parse: @escaping @Sendable (FactAnswer) throws(Diagnostic) -> Value,
    summary: @escaping @Sendable (Value) -> String
  ) {
    request = FactRequest(
      id: FactID(id), command: command, batchScript: batchScript, setup: setup, redaction: redaction
    )
    self.parse = parse
    self.summary = summary
  }
}

/// A fact that a change was computed from, with a summary of its value.
package struct UsedFact: Hashable, Sendable, Codable {
  package let host: HostName
  package let fact: FactID
  package let summary: String

  package init(host: HostName, fact: FactID, summary: String) {
    self.host = host
    self.fact = fact
    self.summary = summary
  }

  // Do not hash the summary: it may be long, and rarely differs for the same host and fact.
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

/// Shell functions available to every fact command.
///
/// The observer sends these definitions before the commands.
package enum FactPrelude {
  /// The shell variable that holds the fingerprint key; never exported.
  package static let keyVariable = "HELIX_KEY"
  /// The shell variable that holds the time at which the controller sent the query, in Unix seconds; empty if unknown.
  ///
  /// The controller is the machine that runs helix-infra. If a fact uses this variable, the time at which the
  /// controller received the answer is appended to that answer as an extra line.
  package static let nowVariable = "HELIX_NOW"

  /// Defines `helix_fingerprint`, which prints the keyed fingerprint of its stdin; see `Fingerprinter`.
  ///
  /// `helix_fingerprint_of TEXT` sets `helix_fingerprinted` instead, which saves the caller a pipe and a subshell. Both
  /// fail on the checksum of empty input, which means that the first sha256sum failed.
  package static let script = """
    helix_fingerprint_of() {
      helix_fingerprinted=$({ printf '%s:%s' "$HELIX_KEY" "${1-}"; [ $# = 1 ] || exec cat; } | sha256sum |
        { IFS= read -r helix_inner && printf '%s:%s' "$HELIX_KEY" "${helix_inner%% *}"; } | sha256sum) || return
      helix_fingerprinted=${helix_fingerprinted%% *}
      case $helix_fingerprinted in e3b0c44298fc1c149afbf4c8996fb924*) helix_fingerprinted=; return 1 ;; esac
    }
    helix_fingerprint() { helix_fingerprint_of && echo "$helix_fingerprinted"; }
    """
}

/// All facts gathered in a run; a recorded observation reproduces the same plan.
package struct Observation: Sendable, Codable {
  /// The answers of one host, or the reason that it is unreachable.
  package enum HostAnswers: Sendable, Codable {
    case answered([FactID: FactAnswer])
    case unreachable(Diagnostic)
  }

  package var hosts: [HostName: HostAnswers]
  /// The published checksums of the release artifacts that the hosts need.
  package var checksums: [ArtifactReference: String]
  /// The optional artifacts that their source has reported as absent.
  package var missingArtifacts: Set<ArtifactReference> = []
  /// The errors of the lookups for `OptionalArtifact.forChange`.
  package var artifactErrors: [ArtifactReference: Diagnostic] = [:]
  /// The result of verifying the local age identities; nil if no resource needs it.
  package var identities: IdentityCheck?

  private enum CodingKeys: String, CodingKey { case hosts, checksums, identities }

  package init(
    hosts: [HostName: HostAnswers] = [:], checksums: [ArtifactReference: String] = [:],
    identities: IdentityCheck? = nil
  ) {
    self.hosts = hosts
    self.checksums = checksums
    self.identities = identities
  }

  /// Returns a host's unparsed answer for a fact.
  package func answer(_ id: FactID, on host: HostName) -> FactAnswer? {
    guard case .answered(let answers) = hosts[host] else { return nil }
    return answers[id]
  }

  /// Returns whether a host was queried, and did not respond.
  package func isUnreachable(_ host: HostName) -> Bool {
    hosts[host] != nil && unreachableReason(of: host) != nil
  }

  /// Returns the reason that a host could not be queried; nil if it responded.
  package func unreachableReason(of host: HostName) -> Diagnostic? {
    switch hosts[host] {
    case .answered: nil
    case .unreachable(let diagnostic): diagnostic
    case nil: Diagnostic("\(host) was not queried", at: .host(host, address: nil))
    }
  }
}

extension Observation {
  /// Returns a fact's value without recording it as used; nil if it is missing or invalid.
  ///
  /// Use this when reading facts from many hosts. If each resource recorded every host's facts, the plan would grow
  /// quadratically.
  package func value<Value>(of fact: Fact<Value>, on host: HostName) -> Value? {
    answer(fact.request.id, on: host).flatMap { try? fact.parse($0) }
  }
}

extension Fact {
  /// Returns a fact whose value is computed from this fact's value.
  package func map<New: Sendable>(
    _ transform: @escaping @Sendable (Value) -> New, summary: @escaping @Sendable (New) -> String
  ) -> Fact<New> {
    Fact<New>(
      request.id.rawValue, command: request.program,
      parse: { [parse] (answer) throws(Diagnostic) in transform(try parse(answer)) },
      summary: summary)
  }

  /// Returns a fact that describes the value as a list of names.
  package func map(_ names: @escaping @Sendable (Value) -> [String]) -> Fact<[String]> {
    map(names, summary: { (all: [String]) -> String in all.joined(separator: ", ") })
  }

  /// - Throws: a `Diagnostic` if the host is unreachable or its answer cannot be parsed.
  package func value(in observation: Observation, of host: HostName) throws(Diagnostic) -> Value {
    guard let answer = observation.answer(request.id, on: host) else {
      throw observation.unreachableReason(of: host)
        ?? Diagnostic("\(host) was not queried for \(request.id)")
    }
    return try parse(answer)
  }
}
