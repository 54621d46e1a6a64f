package import HelixModel

/// One part of the desired state, on a host, in the cluster or at a provider.
///
/// A resource type declares the facts that it reads, compares them with the desired state, and
/// returns the steps that remove the difference.
package protocol Resource: Sendable {
  var address: ResourceAddress { get }
  /// The source location of the declaration.
  var location: SourceLocation? { get }
  /// The dependencies known before facts are gathered.
  ///
  /// Only the `succeeded` and `selected` conditions are supported here.
  var dependencies: [Dependency] { get }
  /// Whether a refusal only defers this resource and its dependents, instead of blocking the whole plan.
  var defersOnRefusal: Bool { get }
  /// An object that the resource holds, and shares only with resources that have the same `requiredFacts`.
  ///
  /// Only the first of these resources is asked for its facts.
  var factsIdentity: ObjectIdentifier? { get }
  /// The facts to gather before the comparison.
  var requiredFacts: [FactQuery] { get }
  /// Returns the facts to gather in a second round, because the first decides whether or where they are needed.
  ///
  /// If the host does not answer them, reading them throws its error.
  func followUpFacts(_ facts: inout FactReader) -> [FactQuery]
  /// Returns the release files whose checksums the comparison needs; called after facts are gathered.
  func artifacts(_ facts: inout FactReader) -> [ArtifactReference]
  /// Returns release files whose checksums are looked up; the comparison also runs without them.
  func optionalArtifacts(_ facts: inout FactReader) -> [OptionalArtifact]
  /// Returns the etcd quorum that the resource's steps may affect; nil if they do not affect it.
  ///
  /// - Throws: a `Diagnostic` when a fact cannot be read; the change is then refused.
  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum?
  /// Compares the current state with the desired state.
  ///
  /// - Throws: a `Diagnostic` when a fact cannot be read; the change is then refused.
  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome
  /// Returns resources found on hosts but not declared in the project.
  ///
  /// Discovered resources follow this resource in the plan. They may read only this resource's facts.
  func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource]
  /// Decides what to do with the resource when its host is unreachable.
  ///
  /// By default, the resource is deferred.
  ///
  /// - Throws: a `Diagnostic` when a fact cannot be read; the change is then refused.
  func outcome(
    whenUnreachable reason: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome
  /// Returns the goal to report at the end of the run, given the result of the comparison.
  ///
  /// - Throws: a `Diagnostic` when a fact cannot be read; there is then no goal.
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal?
  /// Returns what exists next to the resource without being declared, which is drift although no plan changes it.
  func undeclared(_ facts: inout FactReader) -> [ResourceAddress: String]
  /// Returns whether the change is triggered only by another change, and so does not count as drift.
  func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool
}

/// Marks a refusal that blocks the whole plan despite `defersOnRefusal`, because no later run can resolve it.
package struct PermanentRefusal: DiagnosticKind {
  package init() {}
}

extension Resource {
  package var location: SourceLocation? { nil }
  package var dependencies: [Dependency] { [] }
  package var defersOnRefusal: Bool { false }
  package var factsIdentity: ObjectIdentifier? { nil }
  package func followUpFacts(_ facts: inout FactReader) -> [FactQuery] { [] }
  package func artifacts(_ facts: inout FactReader) -> [ArtifactReference] { [] }
  package func optionalArtifacts(_ facts: inout FactReader) -> [OptionalArtifact] { [] }
  package func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? { nil }
  package func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    []
  }
  package func outcome(
    whenUnreachable reason: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome { .deferred(reason) }
  package func goal(
    _ outcome: ComparisonOutcome, _ facts: inout FactReader
  ) throws(Diagnostic) -> Goal? { nil }
  package func undeclared(_ facts: inout FactReader) -> [ResourceAddress: String] { [:] }
  package func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool { false }
}

/// A request for a fact on a specific host.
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
  /// The resource is already in the desired state.
  case unchanged(reason: String, warning: Diagnostic? = nil)
  case change(ResourceChange)
  case deferred(Diagnostic)
  case refused(Diagnostic)
}
