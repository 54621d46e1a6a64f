package import HelixModel

/// What a resource sees while it works out its difference; it remembers every fact that was read.
package struct FactReader: Sendable {
  package let observation: Observation
  package let fingerprints: any Fingerprinter
  /// The user whose answers `read` returns.
  package var user = Become.root
  private var relied: Set<UsedFact> = []
  private var views: [ViewKey: View] = [:]
  private var viewsHost: HostName?
  /// What was read of the latest host: its resources come one after the other and share facts.
  private var readings: [FactID: Reading] = [:]
  private var readingsHost: HostName?
  /// What this run changes on each host before the resource that is looked at has its turn.
  private var changing: [HostName: [String: [PlannedChange]]] = [:]
  private var changingAddresses: [ResourceAddress: any Resource] = [:]

  /// A resource that this run changes, and how.
  package struct PlannedChange: Sendable {
    package let resource: any Resource
    package let change: ResourceChange
  }

  private struct Reading: Sendable {
    let value: any Sendable
    let usedFact: UsedFact
  }

  private struct ViewKey: Hashable {
    let type: ObjectIdentifier
    let address: ResourceAddress?
  }

  private struct View: Sendable {
    let result: Result<any Sendable, Diagnostic>
    let relied: Set<UsedFact>
  }

  package init(observation: Observation, fingerprints: any Fingerprinter) {
    self.observation = observation
    self.fingerprints = fingerprints
  }

  /// Whether a host answered.
  package func isReachable(_ host: HostName) -> Bool {
    observation.unreachableReason(of: host) == nil
  }

  /// The resources of one kind that this run changes first on a host, in order: what the host answers now
  /// need not be so any more when the next one has its turn.
  package func changing(_ kind: String, on host: HostName) -> [PlannedChange] {
    changing[host]?[kind] ?? []
  }

  /// A resource that this run changes first; nil when it does not.
  package func changing(_ address: ResourceAddress) -> (any Resource)? {
    changingAddresses[address]
  }

  mutating func expect(_ change: ResourceChange, of resource: any Resource) {
    let address = resource.address
    guard let host = address.host else { return }
    changing[host, default: [:]][address.kind, default: []].append(
      PlannedChange(resource: resource, change: change))
    changingAddresses[address] = resource
  }

  /// The value of a fact, which the resource from now on relies on.
  ///
  /// - Throws: the host's silence, or the parser's complaint placed at the host.
  package mutating func read<Value>(
    _ fact: Fact<Value>, on host: HostName
  ) throws(Diagnostic) -> Value {
    let id = fact.request.id.qualified(by: user)
    if host == readingsHost, let reading = readings[id], let value = reading.value as? Value {
      relied.insert(reading.usedFact)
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
      relied.insert(usedFact)
      if host != readingsHost {
        readingsHost = host
        readings.removeAll(keepingCapacity: true)
      }
      readings[id] = Reading(value: value, usedFact: usedFact)
      return value
    } catch {
      var placed = error
      placed.place = placed.place ?? .host(host, address: nil)
      throw placed
    }
  }

  /// What the age identities were shown to open, which the resource from now on relies on.
  ///
  /// - Throws: a `Diagnostic` when nothing was shown.
  package mutating func identityCheck() throws(Diagnostic) -> IdentityCheck {
    guard let proof = observation.identities else {
      throw Diagnostic(
        "the age identities were not verified",
        reason: "the resource needs a verification that it did not request")
    }
    relied.insert(
      UsedFact(
        host: .controller, fact: "age-identities",
        summary: "\(proof.recipients.joined(separator: " ")), opens \(proof.files)"))
    return proof
  }

  /// What resources share; made once, however many ask.
  ///
  /// A view of many hosts has a type of its own; what is about one resource has its address.
  package mutating func shared<Shared: Sendable>(
    _ type: Shared.Type, for address: ResourceAddress? = nil,
    make: (inout FactReader) throws(Diagnostic) -> Shared
  ) throws(Diagnostic) -> Shared {
    if let host = address?.host, host != viewsHost {
      // Kept for the latest host alone, like its facts.
      viewsHost = host
      views = views.filter { $0.key.address == nil }
    }
    let id = ViewKey(type: ObjectIdentifier(type), address: address)
    let view: View
    if let known = views[id] {
      view = known
    } else {
      var inner = self
      inner.relied = []
      let result = Result<any Sendable, Diagnostic> { () throws(Diagnostic) in try make(&inner) }
      view = View(result: result, relied: inner.relied)
      (views, viewsHost) = (inner.views, inner.viewsHost)
      (readings, readingsHost) = (inner.readings, inner.readingsHost)
      views[id] = view
    }
    relied.formUnion(view.relied)
    guard let value = try view.result.get() as? Shared else {
      throw Diagnostic("two shared views have one type: \(type)")
    }
    return value
  }

  /// What was read since the last call, in order.
  mutating func takeUsedFacts() -> [UsedFact] {
    defer { relied.removeAll(keepingCapacity: true) }
    return relied.sorted()
  }
}
