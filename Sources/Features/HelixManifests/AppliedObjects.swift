import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The list of objects that helix-infra has applied.
///
/// The list is stored in a tracking ConfigMap, so that objects removed from the manifests can be pruned.
struct AppliedObjects: Sendable, Hashable {
  static let namespace = "kube-system"
  static let name = "helix-infra-manifests"

  /// The state of a recorded object that was removed from the manifests.
  enum Ownership: String, Sendable {
    case ours
    /// The object's fields are now owned only by other field managers.
    case others
    case gone
    /// The object is now declared in `secrets.bootstrap`.
    case bootstrap
    /// The object is still declared, but its namespace is written differently, which changes its key.
    case redeclared
  }

  /// The identity of each object, by key.
  var entries: [String: String]
  /// The ownership of each object that was removed from the manifests, by key.
  var stale: [String: Ownership]
  /// The side effects of deleting each stale object, by key.
  var losses: [String: PruningLosses] = [:]
  /// The keys of the stale objects that the API returns without a namespace.
  var clusterScopedKeys: Set<String> = []
  /// The `spec.names.kind` of each stale CRD, by key.
  var definedKinds: [String: String] = [:]

  /// Returns the object's key in the ConfigMap.
  ///
  /// The key does not depend on the object's API version.
  static func key(of object: ManifestObject) -> String {
    let kind = object.kind.lowercased() + (object.group.isEmpty ? "" : ".\(object.group)")
    let words = [kind, object.namespace ?? "", object.name].map(escaped)
    let key = words.joined(separator: "__")
    // Truncate keys that exceed the API's length limit, and append a digest to keep them unique.
    return key.utf8.count <= 253 ? key : "\(key.prefix(230)).\(shortDigest(key))"
  }

  /// Escapes each invalid byte as an underscore followed by two hex digits.
  ///
  /// The underscore is a safe escape character, because names validated by Kubernetes never contain it.
  private static func escaped(_ text: String) -> String {
    text.utf8.map { byte in
      let letter = Character(Unicode.Scalar(byte))
      if letter.isASCII, letter.isLetter || letter.isNumber || ".-".contains(letter) {
        return String(letter)
      }
      return "_" + String(byte, radix: 16).zeroPadded(to: 2)
    }.joined()
  }

  /// Returns the value to record for an object.
  ///
  /// The value contains no commas or quotes.
  static func value(of object: ManifestObject) -> String {
    [object.apiVersion, object.kind, object.namespace ?? "-", object.name].joined(separator: " ")
  }

  /// Parses a recorded value; returns nil if it is malformed.
  static func object(_ value: String) -> ManifestObject? {
    let cells = words(of: value)
    guard cells.count == 4 else { return nil }
    return ManifestObject(
      apiVersion: cells[0], kind: cells[1], namespace: cells[2] == "-" ? nil : cells[2],
      name: cells[3], body: Mapping(),
      location: SourceLocation(file: "\(namespace)/\(name)", line: 1, column: 1))
  }
}

extension AppliedObjects {
  /// Returns the fact that reads the record of applied objects.
  ///
  /// The fact also reads the ownership of each recorded object whose key is not in `wanted`.
  static func fact(wanted: [String]) -> Fact<AppliedObjects> {
    Fact<AppliedObjects>(
      "applied-objects", command: "applied \(wanted.joined(separator: " "))",
      batchScript: ObjectsQuery.script, parse: parse, summary: { $0.summary })
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> AppliedObjects {
    let lines = FactLines(answer.output)
    guard lines.has("whole") else { throw LiveObject.incompleteResponseError }
    var applied = AppliedObjects(entries: [:], stale: [:])
    for line in lines.all("entry") {
      let cells = line.split(separator: " ", maxSplits: 1).map(String.init)
      if cells.count == 2 { applied.entries[cells[0]] = cells[1] }
    }
    for line in lines.all("stale") {
      let cells = words(of: line)
      guard cells.count == 2 else { continue }
      if cells[1].hasPrefix("global:") {
        applied.clusterScopedKeys.insert(cells[0])
        let kind = String(cells[1].dropFirst("global:".count))
        if !kind.isEmpty { applied.definedKinds[cells[0]] = kind }
        continue
      }
      guard let ownership = Ownership(rawValue: cells[1]) else {
        throw LiveObject.incompleteResponseError
      }
      applied.stale[cells[0]] = ownership
    }
    let volumes = lines.has("volumes-unlisted") ? nil : try ClusterVolumes(answer.output)
    let contents: [[String]] = lines.all("content").map { words(of: $0) }.filter { $0.count == 2 }
    for (key, ownership) in applied.stale where ownership == .ours {
      applied.losses[key] = applied.entries[key].flatMap(object).map {
        PruningLosses(of: $0, containing: contents.filter { $0[0] == key }.map { $0[1] }, volumes)
      }
    }
    return applied
  }

  private var summary: String {
    var removals: [String] =
      stale.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
      + losses.values.flatMap(\.volumeSummaries).sorted().uniqued()
    // A saved plan repeats the summary for each removal.
    if removals.count > 10 {
      removals = ["\(stale.count) removed, \(shortDigest(removals.joined(separator: "\n")))"]
    }
    let names = entries.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
    let digest = shortDigest(names.joined(separator: "\n"))
    return (["\(entries.count) tracked, \(digest)"] + removals).joined(separator: ", ")
  }
}

/// The ConfigMap that tracks applied objects.
///
/// Each object is recorded before it is created, so an interrupted run cannot leave untracked objects.
struct AppliedObjectsConfigMap: Resource {
  static let kind = "manifests"
  static let address = ResourceAddress(.cluster, kind: kind)
  let api: ClusterAPI
  let objects: [ManifestObject]
  let prune: Bool
  let location: SourceLocation?
  /// The Secrets declared in `secrets.bootstrap`.
  ///
  /// They must not be pruned, although they have the same field manager as the manifests.
  var bootstrap: [SecretManifest] = []
  /// Whether a phase is missing from `objects` because of an unbuilt kustomization.
  ///
  /// No object then counts as removed from the manifests.
  var isPartial = false

  var address: ResourceAddress { Self.address }
  var dependencies: [Dependency] { Dependency.on(api.serverServices, .selected) }

  var fact: Fact<AppliedObjects> {
    AppliedObjects.fact(wanted: objects.map(AppliedObjects.key).sorted())
  }

  var requiredFacts: [FactQuery] { api.requiredFacts }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    api.queries(
      [fact.request, PhaseRecord.fact.request] + expiringJobs.map(\.fact.request), &facts)
  }

  private var expiringJobs: [(key: String, fact: Fact<LiveObject>)] {
    objects.filter { ExpiringJob($0) != nil }.map {
      (AppliedObjects.key(of: $0), LiveObject.fact(ClusterObject(api: api, manifest: $0)))
    }
  }

  /// Returns the applied objects and the server that they were read from; nil if no server is available.
  func readAppliedObjects(
    _ facts: inout FactReader
  ) throws(Diagnostic) -> (objects: AppliedObjects, host: HostName)? {
    guard case .available(let host) = try api.availability(&facts) else { return nil }
    // Every removal reads the record.
    let applied: AppliedObjects = try facts.sharedView(
      AppliedObjects.self, variant: [host.rawValue]
    ) {
      (facts: inout FactReader) throws(Diagnostic) -> AppliedObjects in
      try readRecord(&facts, on: host)
    }
    return (applied, host)
  }

  /// Reads the record of applied objects.
  ///
  /// Objects handed over to other managers stay in the record and are never pruned.
  private func readRecord(
    _ facts: inout FactReader, on host: HostName
  ) throws(Diagnostic) -> AppliedObjects {
    var applied = try facts.read(fact, on: host)
    if isPartial { applied.stale = [:] }
    for (key, ownership) in applied.stale where ownership == .ours {
      guard let object = applied.entries[key].flatMap(AppliedObjects.object) else { continue }
      if isBootstrapSecret(object) {
        applied.stale[key] = .bootstrap
      } else if isDeclared(object, isClusterScoped: applied.clusterScopedKeys.contains(key)) {
        applied.stale[key] = .redeclared
      }
    }
    for key in try facts.read(PhaseRecord.fact, on: host).handedOverKeys {
      applied.stale[key] = nil
    }
    return applied
  }

  /// Returns whether a manifest refers to the same live object as a record with another key.
  ///
  /// Without its CRD in the manifests, a custom resource is recorded with its namespace as written. kubectl ignores that
  /// namespace for a cluster-scoped kind, and otherwise defaults it.
  private func isDeclared(_ recorded: ManifestObject, isClusterScoped: Bool) -> Bool {
    let namespace = recorded.namespace ?? "default"
    return objects.contains { (object: ManifestObject) -> Bool in
      guard object.name == recorded.name, object.kind == recorded.kind,
        object.group == recorded.group
      else { return false }
      return isClusterScoped || (object.namespace ?? "default") == namespace
    }
  }

  func isBootstrapSecret(_ object: ManifestObject) -> Bool {
    object.isSecret
      && bootstrap.contains { $0.namespace == object.namespace && $0.name == object.name }
  }

  func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    let release = FieldRelease(record: self)
    return try release.pendingObjects(&facts) == nil ? [] : [release]
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    switch try api.availability(&facts) {
    case .unavailable(let diagnostic): return .deferred(diagnostic)
    case .starting(let host):
      return .change(change(from: AppliedObjects(entries: [:], stale: [:]), on: host))
    case .available(let host):
      let applied = try readRecord(&facts, on: host)
      var change = change(from: applied, on: host)
      // If a Job was removed from the manifests or its namespace is gone, clear its completion record. The Job then
      // runs again when it is recreated. The record must be cleared before the namespace is created.
      let jobs = expiringJobs
      let keys = Set(objects.map(AppliedObjects.key))
      for completion in try facts.read(PhaseRecord.fact, on: host).completedJobs.sorted() {
        let key = ExpiringJob.key(in: completion)
        if isPartial || keys.contains(key) {
          guard let job = jobs.first(where: { $0.key == key }),
            case .absent(.namespace)? = try? facts.read(job.fact, on: host)
          else { continue }
        }
        change.fields.append(
          FieldChange("recorded as complete", before: applied.entries[key].map(displayName) ?? key))
        change.steps[0].instructions.insert(ExpiringJob.clearCompletion(completion), at: 0)
      }
      return change.fields.isEmpty ? .unchanged(reason: "already up to date") : .change(change)
    }
  }

  private func change(from applied: AppliedObjects, on host: HostName) -> ResourceChange {
    // The key of a custom resource depends on the scope in its CRD, which may be in the unbuilt kustomization. A later
    // run would prune an object that is recorded under the wrong key.
    let identified = objects.filter {
      !isPartial || KindScope.of(group: $0.group, kind: $0.kind) != .unknown
    }
    var wanted = Dictionary(
      identified.map { (AppliedObjects.key(of: $0), AppliedObjects.value(of: $0)) },
      uniquingKeysWith: { first, _ in first })
    var fields: [FieldChange] = []
    for (key, value) in wanted.sorted(by: { $0.key < $1.key }) where applied.entries[key] != value {
      fields.append(
        FieldChange(
          FieldChange.trackedObject, before: applied.entries[key].map(displayName),
          after: displayName(value)))
    }
    for (key, value) in applied.entries.sorted(by: { $0.key < $1.key }) where wanted[key] == nil {
      switch applied.stale[key] {
      case .gone:
        fields.append(FieldChange("untracked (no longer exists)", before: displayName(value)))
      case .others:
        fields.append(
          FieldChange("untracked (has another manager)", before: displayName(value)))
      case .bootstrap:
        fields.append(
          FieldChange("untracked (moved to secrets.bootstrap)", before: displayName(value)))
      case .redeclared:
        fields.append(FieldChange("untracked (duplicate entry)", before: displayName(value)))
      case .ours, nil: wanted[key] = value
      }
    }
    return ResourceChange(
      applied.entries.isEmpty ? .create : .update, fields: fields,
      reason: "the list of managed objects is updated before they are applied",
      dependencies: api.writeDependencies,
      steps: [
        step("remember", "record the applied objects", on: host, [.feed(applyScript(wanted))])
      ])
  }

  /// Formats a recorded value, for example as `Deployment shop/web`.
  private func displayName(_ value: String) -> String {
    AppliedObjects.object(value)?.title ?? value
  }

  private func applyScript(_ entries: [String: String]) -> StdinScript {
    let quoted = { (text: String) in JSONText.write(.text(text)) }
    let data = entries.sorted { $0.key < $1.key }.map { "\(quoted($0.key)):\(quoted($0.value))" }
    let json =
      #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"\#(AppliedObjects.name)","#
      + #""namespace":"\#(AppliedObjects.namespace)"},"data":{\#(data.joined(separator: ","))}}"#
    return StdinScript(
      "record the applied objects",
      script: renderScript(
        """
        \(ScriptLibrary.kubectl)
        helix_kubectl apply --server-side --force-conflicts --field-manager=\(LiveObject.manager) -f -
        """),
      input: TemplateText(json + "\n"))
  }
}
