import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// A Secret of the cluster, managed by server-side apply.
///
/// Client-side apply is avoided because it copies the values into an annotation. If the Secret already has that
/// annotation, the annotation is removed.
struct ClusterSecret: Resource {
  static let kind = "secret"
  let api: ClusterAPI
  var manifest: SecretManifest
  /// Whether the Secret holds age identities.
  ///
  /// The plan displays identities as their public keys.
  let holdsIdentities: Bool
  var existingSecretPolicy = ExistingSecretPolicy.replace
  /// The jsonpath of the `PhaseRecord` entry that marks this Secret as managed by another tool.
  ///
  /// If that entry exists, the apply step skips the Secret. An empty path disables the check.
  var handedOverPath: String = ""

  /// The action to take if the Secret already exists.
  enum ExistingSecretPolicy: String { case replace, keep }

  var address: ResourceAddress {
    ResourceAddress(.cluster, kind: Self.kind, name: "\(manifest.namespace)/\(manifest.name)")
  }
  var location: SourceLocation? { manifest.location }
  var dependencies: [Dependency] {
    Dependency.on([ClusterNamespace.address(manifest.namespace)])
      + Dependency.on(api.serverServices, .selected)
  }

  var fact: Fact<LiveSecret?> { LiveSecret.fact(manifest) }

  var requiredFacts: [FactQuery] { api.requiredFacts }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    api.queries([fact.request], &facts)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    switch try api.availability(&facts) {
    case .unavailable(let diagnostic): return .deferred(diagnostic)
    case .starting(let host):
      return try api.unreadObjectChange(creationChange(on: host, &facts), &facts)
    case .available(let host):
      guard let live = try facts.read(fact, on: host) else {
        return .change(try creationChange(on: host, &facts))
      }
      return try comparison(with: live, on: host, &facts)
    }
  }

  private func creationChange(on host: HostName, _ facts: inout FactReader) throws(Diagnostic)
    -> ResourceChange
  {
    let fields = try manifest.data.map { (entry) throws(Diagnostic) in
      // Compute the fingerprint now, so that a missing secret is reported during the plan instead of the apply.
      _ = try facts.fingerprints.fingerprint(of: entry.value)
      return FieldChange(entry.key, after: try displayValue(entry, &facts))
    }
    return change(
      .create, fields,
      reason: "Secret \(manifest.name) does not exist in namespace \(manifest.namespace)",
      on: host)
  }

  /// Compares the manifest with an existing Secret.
  ///
  /// `adoption` is an optional change of field managers to include in the result.
  func comparison(
    with live: LiveSecret, adoption: FieldChange? = nil, on host: HostName,
    _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    guard live.type == manifest.type else { return .refused(typeMismatchError(live, on: host)) }
    var fields = try dataChanges(from: live, &facts)
    // Refuse only data changes, because the metadata of an immutable Secret can still be updated.
    guard fields.isEmpty || !live.isImmutable else {
      return .refused(immutableSecretError(on: host))
    }
    fields += try metadataChanges(from: live, &facts)
    let reason =
      fields.isEmpty
      ? "Secret is not managed by helix-infra yet" : "Secret differs from the configuration"
    if let adoption { fields.append(adoption) }
    guard !fields.isEmpty else { return .unchanged(reason: "already up to date") }
    var writer = self
    // Keep `immutable` set, because the API rejects an apply that removes it.
    if live.isImmutable { writer.manifest.isImmutable = true }
    return .change(writer.change(.update, fields, reason: reason, on: host))
  }

  /// Returns a field change for each data key that is added, changed or removed.
  func dataChanges(
    from live: LiveSecret, _ facts: inout FactReader
  ) throws(Diagnostic) -> [FieldChange] {
    var fields: [FieldChange] = []
    for entry in manifest.data {
      let desiredFingerprint = try facts.fingerprints.fingerprint(of: entry.value)
      guard live.values[entry.key] != desiredFingerprint else { continue }
      let before = live.values[entry.key].map { _ in "‹different value›" }
      fields.append(FieldChange(entry.key, before: before, after: try displayValue(entry, &facts)))
    }
    let wanted = Set(manifest.data.map(\.key))
    for key in live.ownedDataKeys.intersection(live.values.keys).subtracting(wanted).sorted() {
      fields.append(FieldChange(key, before: "‹previous value›"))
    }
    return fields
  }

  private func metadataChanges(
    from live: LiveSecret, _ facts: inout FactReader
  ) throws(Diagnostic) -> [FieldChange] {
    var fields: [FieldChange] = []
    if manifest.isImmutable, !live.isImmutable {
      fields.append(FieldChange("immutable", after: "true"))
    }
    for (key, text) in manifest.labels.sorted(by: { $0.key < $1.key })
    where live.labels[key] != text {
      fields.append(FieldChange("label \(key)", before: live.labels[key], after: text))
    }
    for (key, text) in manifest.annotations.sorted(by: { $0.key < $1.key }) {
      let desiredFingerprint = try facts.fingerprints.fingerprint(of: TemplateText(text))
      guard live.annotations[key] != desiredFingerprint else { continue }
      fields.append(FieldChange("annotation \(key)", before: "different value", after: text))
    }
    for key in live.keys(in: ["metadata", "labels"]).sorted() where manifest.labels[key] == nil {
      fields.append(FieldChange("label \(key)", before: live.labels[key]))
    }
    for key in live.keys(in: ["metadata", "annotations"]).sorted()
    where manifest.annotations[key] == nil && key != LiveSecret.lastAppliedAnnotation {
      fields.append(FieldChange("annotation \(key)", before: "previous value"))
    }
    if live.hasLastApplied {
      fields.append(
        FieldChange(LiveSecret.lastAppliedAnnotation, before: "an unencrypted copy of the values"))
    }
    return fields
  }

  /// Returns the text that the plan shows for a value.
  ///
  /// For age identities, the text includes the public keys and the number of files that they can decrypt.
  private func displayValue(
    _ entry: SecretManifest.Entry, _ facts: inout FactReader
  ) throws(Diagnostic) -> String {
    guard holdsIdentities else { return entry.value.displayText }
    let check = try facts.identityCheck()
    let files = check.files == 1 ? "1 file" : "\(check.files) files"
    return "\(entry.value.displayText): \(check.recipients.joined(separator: ", ")), opens \(files)"
  }
}

// MARK: - Steps

extension ClusterSecret {
  private func change(
    _ action: Action, _ fields: [FieldChange], reason: String, on host: HostName
  ) -> ResourceChange {
    let title = "apply Secret \(manifest.namespace)/\(manifest.name)"
    let feed = StdinScript(title, script: applyAndReadBack, input: manifest.json)
    return ResourceChange(
      action, fields: fields, reason: reason, dependencies: api.writeDependencies,
      steps: [step("apply", title, on: host, [.feed(feed)])])
  }

  private var applyAndReadBack: String {
    renderScript(
      .applySecret(
        namespace: manifest.namespace, name: manifest.name, existing: existingSecretPolicy.rawValue,
        leftPath: handedOverPath))
  }
}

// MARK: - Refusals

extension ClusterSecret {
  private func deletionAdvice(on server: HostName) -> Remedy {
    let arguments =
      "-n \(shellQuoted(manifest.namespace)) delete secret \(shellQuoted(manifest.name))"
    return "use another name, or delete the Secret, which loses its current values:"
      + " \(.kubectl(arguments, on: server))"
  }

  private func typeMismatchError(_ live: LiveSecret, on server: HostName) -> Diagnostic {
    Diagnostic(
      "Secret \(manifest.namespace)/\(manifest.name) already exists with type \(live.type)",
      reason: "the type of a Secret is immutable, so it cannot be changed to \(manifest.type)",
      remedy: deletionAdvice(on: server), at: .resource(address))
  }

  private func immutableSecretError(on server: HostName) -> Diagnostic {
    Diagnostic(
      "Secret \(manifest.namespace)/\(manifest.name) is immutable and differs from the configuration",
      remedy: deletionAdvice(on: server), at: .resource(address))
  }
}

extension SecretManifest {
  /// The manifest as JSON, with the `data` map alone on the second line.
  fileprivate var json: TemplateText {
    var meta = "\"name\":\(quoted(name)),\"namespace\":\(quoted(namespace))"
    if !labels.isEmpty { meta += ",\"labels\":\(fields(labels))" }
    if !annotations.isEmpty { meta += ",\"annotations\":\(fields(annotations))" }
    let head =
      "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\(meta)},"
      + (isImmutable ? "\"immutable\":true," : "")
    var text: TemplateText = "\(head)\"type\":\(quoted(type)),\"data\":\n{"
    for (number, entry) in data.enumerated() {
      text =
        "\(text)\(number > 0 ? "," : "")\(quoted(entry.key)):\"\(entry.value.coded(.encodedInBase64) ?? "")\""
    }
    return "\(text)}\n}\n"
  }

  private func fields(_ fields: [String: String]) -> String {
    let fields = fields.sorted { $0.key < $1.key }.map { "\(quoted($0.key)):\(quoted($0.value))" }
    return "{\(fields.joined(separator: ","))}"
  }

  private func quoted(_ text: String) -> String { JSONText.write(.text(text)) }
}
