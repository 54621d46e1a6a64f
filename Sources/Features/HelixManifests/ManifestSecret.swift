import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// A Secret in the project's manifests: a `ClusterSecret` with the phases and ownership rules of other objects.
struct ManifestSecret: PhaseMember {
  private let secret: ClusterSecret
  private let object: ManifestObject
  private let after: [ResourceAddress]
  private let isOnce: Bool

  /// Returns nil for an object of another kind.
  init?(api: ClusterAPI, object: ManifestObject, after: [ResourceAddress], phase: ManifestPhase) {
    guard let manifest = object.secret else { return nil }
    secret = ClusterSecret(api: api, manifest: manifest, holdsIdentities: false)
    self.object = object
    self.after = after
    isOnce = phase.isAppliedOnce
  }

  var address: ResourceAddress { secret.address }
  var location: SourceLocation? { secret.location }
  var dependencies: [Dependency] {
    Dependency.on(after) + Dependency.on(secret.api.serverServices, .selected)
  }
  var isRefusalLocal: Bool { true }
  var untilReady: [Instruction] { [] }
  var requiredFacts: [FactQuery] {
    secret.requiredFacts
      + secret.api.cluster.servers.map { FactQuery(PhaseRecord.fact, on: $0.host) }
  }

  func isHandedOver(_ facts: inout FactReader, on host: HostName) throws(Diagnostic) -> Bool {
    if try facts.read(PhaseRecord.fact, on: host).isHandedOver(object) { return true }
    guard isOnce, let live = try facts.read(secret.fact, on: host) else { return false }
    return !live.isManaged
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    do throws(Diagnostic) {
      return try comparison(&facts)
    } catch {
      // Like a rejected object, a file that cannot be decrypted does not reopen a completed phase.
      return .refused(error)
    }
  }

  private func comparison(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard case .available(let host) = try secret.api.availability(&facts) else {
      // Without a running server, the plan cannot read which objects were handed over.
      var writer = secret
      writer.handedOverPath = PhaseRecord.handedOverPath(of: object)
      if isOnce { writer.existing = .keep }
      return try writer.compare(&facts)
    }
    if try isHandedOver(&facts, on: host) {
      return .unchanged(reason: "object was handed over to another manager")
    }
    guard let live = try facts.read(secret.fact, on: host) else {
      return try secret.compare(&facts)
    }
    if let diagnostic = try conflict(with: live, &facts) { return .refused(diagnostic) }
    let outcome = try secret.comparison(with: live, adoption: adoption(of: live), on: host, &facts)
    guard case .change(var change) = outcome, LiveObject.hasManualFields(live.ownership) else {
      return outcome
    }
    change.steps[0].instructions.append(ObjectAdoption.releaseManualFields(of: object))
    return .change(change)
  }

  /// Returns the change of field managers that adopts the Secret; nil if it is already adopted.
  ///
  /// Adoption is required to prune the Secret, or to remove a key that kubectl has set.
  private func adoption(of live: LiveSecret) -> FieldChange? {
    if live.isManaged, ObjectAdoption.sharedFields(of: live.ownership).isEmpty { return nil }
    let others = LiveObject.managers(of: live.ownership).joined(separator: ", ")
    return FieldChange(
      "managed by", before: others.isEmpty ? nil : others, after: LiveObject.manager)
  }

  /// Reports values that another program has set, such as a password that an operator has rotated.
  private func conflict(
    with live: LiveSecret, _ facts: inout FactReader
  ) throws(Diagnostic) -> Diagnostic? {
    guard !ManifestOptions(of: object.body).forcesConflicts else { return nil }
    let written = try secret.dataChanges(from: live, &facts).filter { $0.after != nil }.map(\.name)
    for manager in LiveObject.managers(of: live.ownership)
    where manager != LiveObject.manager && !LiveObject.manualManagers.contains(manager) {
      // A server-side apply of `stringData` owns that field, although the values are stored in `data`.
      let owned = live.keys(in: ["data"], of: manager).union(
        live.keys(in: ["stringData"], of: manager))
      let keys = owned.intersection(written).sorted()
      guard !keys.isEmpty else { continue }
      return Diagnostic(
        "\(object.title) has values that \(manager) manages",
        reason: "the manifest has different values for \(keys.joined(separator: ", "))",
        remedy: "remove those keys from the manifest; or, to overwrite the current values, add the"
          + " annotation helix.infra/force-conflicts: \"true\"", at: .source(object.location))
    }
    return nil
  }
}
