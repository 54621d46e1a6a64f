package import HelixModel

/// Provides facts to a resource during its comparison, and records which ones it reads.
package struct FactReader: Sendable {
  package let observation: Observation
  package let fingerprints: any Fingerprinter
  /// The user that `read` looks up facts for.
  package var user = Become.root
  /// The resources of the playbooks, whether or not they change.
  package internal(set) var declaredAddresses: Set<ResourceAddress> = []
  private var usedFacts: Set<UsedFact> = []
  /// The entries of `sharedViews` whose facts are already in `usedFacts`.
  private var usedViews: [CachedView] = []
  private var sharedViews: [ViewKey: CachedView] = [:]
  /// The views of single resources, which are kept only for the most recent host.
  private var resourceViews: [ViewKey: CachedView] = [:]
  private var resourceViewsHost: HostName?
  /// A cache of parsed facts for the most recent host.
  ///
  /// One host is enough, because a host's resources are compared consecutively.
  private var parsedFacts: [FactID: ParsedFact] = [:]
  private var parsedFactsHost: HostName?
  /// The changes planned before the current resource, by host and resource type.
  private var plannedChanges: [HostName: [String: [PlannedChange]]] = [:]
  private var changedResourcesByAddress: [ResourceAddress: any Resource] = [:]

  /// A resource with its planned change.
  package struct PlannedChange: Sendable {
    package let resource: any Resource
    package let change: ResourceChange
  }

  private struct ParsedFact: Sendable {
    let value: any Sendable
    let usedFact: UsedFact
  }

  private struct ViewKey: Hashable {
    let type: ObjectIdentifier
    let address: ResourceAddress?
    let variant: [String]
  }

  private final class CachedView: Sendable {
    let result: Result<any Sendable, Diagnostic>
    let usedFacts: Set<UsedFact>

    init(result: Result<any Sendable, Diagnostic>, usedFacts: Set<UsedFact>) {
      self.result = result
      self.usedFacts = usedFacts
    }
  }

  package init(observation: Observation, fingerprints: any Fingerprinter) {
    self.observation = observation
    self.fingerprints = fingerprints
  }

  package func isReachable(_ host: HostName) -> Bool {
    observation.unreachableReason(of: host) == nil
  }

  /// Returns the changes planned so far for a resource type on a host, in order.
  ///
  /// They run before the current resource's steps, so they may invalidate the observed facts.
  package func changing(_ kind: String, on host: HostName) -> [PlannedChange] {
    plannedChanges[host]?[kind] ?? []
  }

  /// Returns the resource at an address if a change is already planned for it.
  package func changing(_ address: ResourceAddress) -> (any Resource)? {
    changedResourcesByAddress[address]
  }

  mutating func recordPlannedChange(_ change: ResourceChange, of resource: any Resource) {
    let address = resource.address
    guard let host = address.host else { return }
    plannedChanges[host, default: [:]][address.kind, default: []].append(
      PlannedChange(resource: resource, change: change))
    changedResourcesByAddress[address] = resource
  }

  /// Returns the value of a fact, and records it as used by the current resource.
  ///
  /// - Throws: a `Diagnostic` if the host is unreachable or its answer cannot be parsed.
  package mutating func read<Value>(
    _ fact: Fact<Value>, on host: HostName
  ) throws(Diagnostic) -> Value {
    let id = fact.request.id.qualified(by: user)
    if host == parsedFactsHost, let parsed = parsedFacts[id], let value = parsed.value as? Value {
      usedFacts.insert(parsed.usedFact)
      return value
    }
    guard let answer = observation.answer(id, on: host) else {
      throw observation.unreachableReason(of: host)
        ?? Diagnostic(
          "\(host) was not queried for \(id)",
          reason: "the resource reads a fact that it did not list",
          at: .host(host, address: nil))
    }
    if let failure = answer.failure { throw failure }
    do {
      let value = try fact.parse(answer)
      let usedFact = UsedFact(host: host, fact: id, summary: fact.summary(value))
      usedFacts.insert(usedFact)
      if host != parsedFactsHost {
        parsedFactsHost = host
        parsedFacts.removeAll(keepingCapacity: true)
      }
      parsedFacts[id] = ParsedFact(value: value, usedFact: usedFact)
      return value
    } catch {
      var located = error
      located.place = located.place ?? .host(host, address: nil)
      throw located
    }
  }

  /// Returns the result of verifying the age identities, and records it as used by the current resource.
  ///
  /// - Throws: a `Diagnostic` if the identities were not verified.
  package mutating func identityCheck() throws(Diagnostic) -> IdentityCheck {
    guard let check = observation.identities else {
      throw Diagnostic(
        "the age identities were not verified",
        reason: "the resource needs a verification that it did not request")
    }
    usedFacts.insert(
      UsedFact(
        host: .controller, fact: "age-identities",
        summary: "\(check.recipients.joined(separator: " ")), opens \(check.files)"))
    return check
  }

  /// Returns a cached value derived from facts (a view), computing it on first use.
  ///
  /// All resources share the cache.
  ///
  /// The cache key is the view's type, plus `address` for a view of a single resource, plus `variant` for a view that
  /// depends on other inputs than facts.
  package mutating func sharedView<Shared: Sendable>(
    _ type: Shared.Type, for address: ResourceAddress? = nil, variant: [String] = [],
    make: (inout FactReader) throws(Diagnostic) -> Shared
  ) throws(Diagnostic) -> Shared {
    if let host = address?.host, host != resourceViewsHost {
      resourceViewsHost = host
      resourceViews.removeAll(keepingCapacity: true)
    }
    let id = ViewKey(type: ObjectIdentifier(type), address: address, variant: variant)
    let view: CachedView
    if let known = address == nil ? sharedViews[id] : resourceViews[id] {
      view = known
    } else {
      let outer = (usedFacts, usedViews, user)
      (usedFacts, usedViews) = ([], [])
      let result = Result<any Sendable, Diagnostic> { () throws(Diagnostic) in try make(&self) }
      view = CachedView(result: result, usedFacts: usedFacts)
      (usedFacts, usedViews, user) = outer
      if address == nil { sharedViews[id] = view } else { resourceViews[id] = view }
    }
    if !view.usedFacts.isEmpty, !usedViews.contains(where: { $0 === view }) {
      if address == nil { usedViews.append(view) }
      if usedFacts.isEmpty {
        usedFacts = view.usedFacts
      } else {
        usedFacts.formUnion(view.usedFacts)
      }
    }
    guard let value = try view.result.get() as? Shared else {
      throw Diagnostic("two shared views have one type: \(type)")
    }
    return value
  }

  /// Returns the facts read since the last call, sorted.
  mutating func takeUsedFacts() -> [UsedFact] {
    defer { (usedFacts, usedViews) = ([], []) }
    return usedFacts.sorted()
  }
}
