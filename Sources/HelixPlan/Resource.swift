package import HelixModel

/// One part of the desired state, on a host, in the cluster or at a provider.
///
/// A resource type declares the facts that it reads, compares them with the desired state, and
/// returns the steps that remove the difference.
package protocol Resource: Sendable {
  var address: ResourceAddress { get }
  /// Where the user asked for it.
  var location: SourceLocation? { get }
  /// The dependencies that are known without facts: only `succeeded` and `selected` apply here.
  var dependencies: [Dependency] { get }
  /// Whether a refusal defers only this resource and its dependents instead of refusing the plan.
  var isRefusalLocal: Bool { get }
  /// What must be known, by host.
  var requiredFacts: [FactQuery] { get }
  /// The release files whose checksums the comparison needs, once the hosts have answered.
  func artifacts(_ facts: inout FactReader) -> [ArtifactReference]
  /// Whether the age identities of this machine have to be proven before the comparison.
  var needsIdentityCheck: Bool { get }
  /// The votes of the cluster that its steps may cost; nil when they cost none.
  ///
  /// - Throws: a `Diagnostic` when a fact cannot be read; the change is then refused.
  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum?
  /// Compares the current with the desired state.
  ///
  /// - Throws: a `Diagnostic` when a fact cannot be read; the change is then refused.
  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome
  /// Undeclared resources that its facts show on hosts: they follow this one in the plan, and read no
  /// facts but its own.
  func discovered(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource]
  /// What to do about a resource whose own host is silent.
  ///
  /// - Throws: a `Diagnostic` when a fact cannot be read; the change is then refused.
  func outcome(
    whenUnreachable silence: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome
  /// The goal that the last line of the run reports, given the result of the comparison.
  ///
  /// - Throws: a `Diagnostic` when a fact cannot be read; there is then no goal.
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal?
  /// Whether its change only accompanies another one, and so is not drift.
  func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool
}

extension Resource {
  package var location: SourceLocation? { nil }
  package var dependencies: [Dependency] { [] }
  package var isRefusalLocal: Bool { false }
  package func artifacts(_ facts: inout FactReader) -> [ArtifactReference] { [] }
  package var needsIdentityCheck: Bool { false }
  package func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? { nil }
  package func discovered(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] { [] }
  package func outcome(
    whenUnreachable silence: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome { .deferred(silence) }
  package func goal(
    _ outcome: ComparisonOutcome, _ facts: inout FactReader
  ) throws(Diagnostic) -> Goal? { nil }
  package func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool { false }
}

/// A fact to ask of a host.
package struct FactQuery: Hashable, Sendable {
  package let host: HostName
  package let request: FactRequest

  package init<Value>(_ fact: Fact<Value>, on host: HostName) {
    self.host = host
    request = fact.request
  }

  package init(_ request: FactRequest, on host: HostName) {
    self.host = host
    self.request = request
  }

  /// Returns the same query as `user`; see `FactRequest.optional(as:)`.
  package func optional(as user: Become) -> FactQuery {
    FactQuery(request.optional(as: user), on: host)
  }
}

/// The result of comparing a resource.
package enum ComparisonOutcome: Sendable {
  /// Already in the desired state, with the reason, and what is worth knowing all the same.
  case unchanged(reason: String, warning: Diagnostic? = nil)
  case change(ResourceChange)
  case deferred(Diagnostic)
  case refused(Diagnostic)
}
