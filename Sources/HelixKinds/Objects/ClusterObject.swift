import HelixModel
import HelixPlan

/// A Kubernetes object, managed by server-side apply of its manifest.
///
/// What would change is what the server says would: the fact asks for the object and for a dry run
/// of our apply. So defaults and what others set are no difference, and what we applied earlier and
/// no longer say is seen as removed.
struct ClusterObject: Resource {
  static let kind = "object"
  let api: ClusterAPI
  let manifest: ManifestObject
  let after: [ResourceAddress]
  /// What the project's files say of the object's kind.
  let definition: ManifestObject?
  let steering: ManifestOptions
  /// What installs it, where that is more than one object.
  let bundle: String?
  /// The phase of the project's manifests that it is in; nil for what helix-infra brings itself.
  let phase: ManifestPhase?
  /// What the API is given: the manifest without what only steers us.
  let json: String

  init(
    api: ClusterAPI, manifest: ManifestObject, after: [ResourceAddress] = [],
    definition: ManifestObject? = nil, bundle: String? = nil, phase: ManifestPhase? = nil
  ) {
    self.bundle = bundle
    self.phase = phase
    self.api = api
    self.manifest = manifest
    self.after = after
    self.definition = definition
    steering = ManifestOptions(of: manifest.body)
    json = JSONText.write(.mapping(Self.applied(manifest)))
  }

  var address: ResourceAddress { Self.address(of: manifest) }
  var location: SourceLocation? { manifest.location }
  var mayDependOn: [ResourceAddress] { api.waits }
  var standsAlone: Bool { true }

  /// `cluster/object:deployment.apps/NAMESPACE/NAME`, `cluster/object:namespace/NAME`.
  static func address(of manifest: ManifestObject) -> ResourceAddress {
    let group = manifest.group.isEmpty ? "" : ".\(manifest.group)"
    let words = [manifest.kind.lowercased() + group, manifest.namespace, manifest.name]
    return ResourceAddress(
      .cluster, kind: kind, name: words.compactMap(\.self).joined(separator: "/"))
  }

  /// The namespace counts even where the text leaves it to the reader; and an object that says
  /// nothing gets an annotation, for nobody manages what holds no field of theirs.
  static func applied(_ manifest: ManifestObject) -> Mapping {
    var body = ManifestOptions.stripped(manifest.body)
    let node = { (value: Value) in YAMLNode(value, at: manifest.location) }
    func entry(_ key: String, _ value: Value) -> Mapping.Entry {
      .init(key: key, keyLocation: manifest.location, value: node(value))
    }
    var metadata = body["metadata"]?.mapping ?? Mapping()
    if let namespace = manifest.namespace { metadata.set(entry("namespace", .text(namespace))) }
    if !ObjectDifference.saysSomething(ObjectDifference.written(in: body)) {
      metadata.set(
        entry("annotations", .mapping(Mapping([entry(LiveObject.mark, .text("true"))]))))
    }
    body.set(entry("metadata", .mapping(metadata)))
    return body
  }

  private var fact: Fact<LiveObject> { LiveObject.fact(self) }

  private var definitionFact: Fact<LiveObject>? {
    definition.map { LiveObject.fact(ClusterObject(api: api, manifest: $0)) }
  }

  var requiredFacts: [FactQuery] {
    let facts = [fact, definitionFact].compactMap(\.self)
    return api.requiredFacts
      + api.cluster.servers.flatMap { server in
        facts.map { FactQuery($0, on: server.host) }
          + (phase == nil ? [] : [FactQuery(PhaseRecord.fact, on: server.host)])
      }
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    switch try api.availability(&facts) {
    case .unavailable(let why): return .deferred(why)
    case .starting(let host): return .change(creation(.cluster, on: host))
    case .available(let host):
      if try isOthers(&facts, on: host) { return .unchanged(reason: "it is left to others") }
      switch try facts.read(fact, on: host) {
      case .absent(let lack): return .change(creation(lack, on: host))
      case .same(let unfinished): return asWritten(unfinished, on: host)
      case .there(let live, let after, let unfinished):
        return comparison(live, after, unfinished, on: host)
      case .refused(let live, let message):
        let refusal = ApplyFailure(object: self, live: live, message: message)
        guard case .refused = refusal.outcome, refusal.conflicts.isEmpty,
          try changesDefinition(&facts, on: host)
        else { return refusal.outcome }
        // The dry run met the old definition.
        return live == nil
          ? .change(creation(.nothing, and: "its CRD is updated first", on: host))
          : .deferred(refusal.behindDefinition)
      }
    }
  }

  /// Whether it is none of ours any more, or others had it before a phase that only begins it.
  func isOthers(_ facts: inout FactReader, on host: HostName) throws(Diagnostic) -> Bool {
    guard let phase else { return false }
    let record = try facts.read(PhaseRecord.fact, on: host)
    if record.isLeft(manifest) { return true }
    guard phase.isOnce else { return false }
    switch try facts.read(fact, on: host) {
    case .absent: return record.isInstalled(manifest)
    case .there(let live, _, _), .refused(let live?, _): return !LiveObject.isOurs(live)
    case .same, .refused(nil, _): return false
    }
  }

  private func changesDefinition(
    _ facts: inout FactReader, on host: HostName
  ) throws(Diagnostic) -> Bool {
    guard let definitionFact,
      case .there(let live, let after, _) = try facts.read(definitionFact, on: host)
    else { return false }
    return !ObjectDifference.between(
      ObjectDifference.meaning(of: live), ObjectDifference.meaning(of: after)
    ).isEmpty
  }

  /// An apply that ended before the rollout did is no reason to forget the rollout.
  private func asWritten(_ unfinished: String?, on host: HostName) -> ComparisonOutcome {
    guard let unfinished, let rollout else { return .unchanged(reason: "it matches the manifest") }
    guard rollout.canRecover else {
      return .unchanged(reason: "it matches the manifest, and has failed: \(unfinished)")
    }
    var change = change(
      .update, [FieldChange("rollout", before: unfinished, after: rollout.end)],
      reason: "it matches the manifest, and its rollout has not finished", waitsAgain: true,
      on: host)
    // What comes behind it may be what it needs; only what it may replace is not deleted before.
    change.isAwaited = false
    return .change(change)
  }

  private func comparison(
    _ live: Mapping, _ after: Mapping, _ unfinished: String?, on host: HostName
  ) -> ComparisonOutcome {
    if LiveObject.isGoing(live) { return .deferred(isGoing) }
    var fields = ObjectDifference.between(
      ObjectDifference.meaning(of: live), ObjectDifference.meaning(of: after))
    // Of some objects nothing can be managed; applying them again would not change that.
    let isOurs = LiveObject.isOurs(live) || !LiveObject.isOurs(after)
    guard !fields.isEmpty || !isOurs else { return asWritten(unfinished, on: host) }
    if !isOurs {
      let others = LiveObject.managers(of: live).joined(separator: ", ")
      fields.append(
        FieldChange(
          "managed by", before: others.isEmpty ? nil : others, after: LiveObject.manager))
    }
    let replacesPods =
      manifest.group == "apps" && fields.contains { $0.name.hasPrefix("spec.template") }
    let replacesJob = ChartRollout.replacesJob(of: manifest, from: live, to: after)
    let hands = LiveObject.hands(on: live, after: after).joined(separator: " and ")
    let differs = hands.isEmpty ? "it differs" : "somebody has changed it with \(hands)"
    return .change(
      change(
        .update, fields, reason: fields.count == 1 && !isOurs ? "not managed yet" : differs,
        disruption: replacesPods && rollout != nil ? "replaces the pods of \(title)" : nil,
        waitsAgain: unfinished != nil && !replacesPods && !replacesJob, replacesJob: replacesJob,
        on: host))
  }
}

// MARK: - Steps

extension ClusterObject {
  var title: String { manifest.title }

  /// POSIX sh with `helix_apply FLAG…`: applies what `helix_manifest` prints, for a dry run and for good,
  /// and with the flag in `helix_force`.
  ///
  /// What somebody has changed by hand is drift, which the plan shows and an apply takes back. What
  /// another program has set is a conflict, unless the object is told to take it over.
  static let applyShell = """
    helix_apply_so() {
      helix_manifest | helix_kubectl apply --server-side --field-manager=\(LiveObject.manager) "$@" -f -
    }
    helix_conflicts() {
      printf '%s\\n' "$helix_words" | sed -n \
        -e 's/.*conflicts\\{0,1\\} with "kubectl" with subresource "scale".*/kubectl-scale/p' -e t \
        -e 's/.*conflicts\\{0,1\\} with "\\([^"]*\\)".*/\\1/p'
    }
    helix_apply() {
      { helix_words=$(helix_apply_so $helix_force "$@" 2>&1 >&3); } 3>&1 && return
      if [ -n "$(helix_conflicts)" ] &&
        ! helix_conflicts | grep -vqx \(LiveObject.hands.map { "-e \($0)" }.joined(separator: " "))
      then helix_apply_so --force-conflicts "$@"
      else printf '%s\\n' "$helix_words" >&2; return 1; fi
    }
    """

  /// What to wait for after an apply; nil for kinds of which nothing is known, or when it is not
  /// wanted.
  var rollout: ObjectRollout? {
    steering.waits ? ObjectRollout(of: manifest) : nil
  }

  /// Waits until it is what it should become; nothing for kinds of which nothing is known.
  var untilReady: [Instruction] {
    rollout?.instructions(title, within: timeout) ?? []
  }

  /// Seconds that it may take to become ready: its own, or else those of its phase.
  private var timeout: Int {
    guard let phase, phase.name != nil, steering.timeout == ManifestOptions.standardTimeout else {
      return steering.timeout
    }
    return phase.timeout
  }

  private func creation(
    _ lack: LiveObject.Missing, and more: String? = nil, on host: HostName
  ) -> ResourceChange {
    let fields = ObjectDifference.between(
      nil, ObjectDifference.written(in: Self.applied(manifest)))
    let reason =
      switch lack {
      case .nothing: "there is no \(title)" + (more.map { ", and \($0)" } ?? "")
      case .kind: "there is no \(title), and the cluster does not know its kind yet"
      case .namespace: "there is no \(title), and its namespace is not there yet"
      case .cluster: "no server answers yet"
      }
    var change = change(
      .create, fields, reason: reason, waitsForKind: lack == .kind || lack == .cluster,
      isUnknown: lack == .cluster, on: host)
    change.bundle = bundle
    return change
  }

  private func change(
    _ action: Action, _ fields: [FieldChange], reason: String, disruption: String? = nil,
    waitsForKind: Bool = false, waitsAgain: Bool = false, isUnknown: Bool = false,
    replacesJob: Bool = false, on host: HostName
  ) -> ResourceChange {
    // While no server answered, nobody knew what was left to others.
    let isLeft =
      phase == nil || !isUnknown ? "" : "if \(PhaseRecord.isLeft(manifest)); then exit 0; fi\n"
    var instructions: [Instruction] = []
    if waitsForKind { instructions.append(.wait(kindIsKnown)) }
    if let name = phase?.name, self.rollout != nil, !waitsAgain {
      instructions.append(.run(script: PhaseRecord.reopen(name)))
    }
    instructions.append(
      .feed(
        StdinScript(
          "apply \(title)",
          script: """
            \(ClusterAPI.shell)
            \(Self.applyShell)
            helix_force=\(steering.forcesConflicts ? "--force-conflicts" : "")
            helix_input=$(cat)
            \(isLeft)helix_manifest() { printf '%s\\n' "$helix_input"; }
            helix_apply
            """,
          input: TemplateText(json + "\n"))))
    let rollout = steering.waits ? ObjectRollout(of: manifest, replacesJob: replacesJob) : nil
    let until = rollout.map { " and wait until it \($0.end)" } ?? ""
    instructions += rollout?.instructions(title, within: timeout, again: waitsAgain) ?? []
    return ResourceChange(
      action, fields: fields, reason: reason, disruption: disruption, after: api.waits,
      steps: [step("apply", "apply \(title)\(until)", on: host, instructions)])
  }

  /// Whoever brings the kind, a manifest before this one or a chart, may need a moment.
  private var kindIsKnown: Wait {
    Wait(
      "the cluster knows \(manifest.kind) of \(manifest.apiVersion)",
      script: "\(manifest.asking("--ignore-not-found -o name")) >/dev/null",
      timeout: steering.timeout, interval: 2)
  }

  private var isGoing: Diagnostic {
    Diagnostic(
      "\(title) is being deleted",
      reason: "changes made now would be lost",
      remedy: "apply again when it is gone, or see its finalizers: kubectl get -o yaml",
      at: .resource(address))
  }
}

extension ManifestObject {
  /// For people: `Deployment shop/web`.
  var title: String { "\(kind) \(namespace.map { "\($0)/" } ?? "")\(name)" }

  /// POSIX sh that asks a server's kubectl for this object.
  func asking(_ flags: String) -> String {
    "\(ClusterAPI.shell)\nprintf '%s\\n' \(shellQuoted(stub)) | helix_kubectl get \(flags) -f -"
  }

  /// What kubectl needs to find it, in one line of JSON.
  var stub: String {
    let quoted = { (text: String) in JSONText.write(.text(text)) }
    let place = namespace.map { #","namespace":\#(quoted($0))"# } ?? ""
    return #"{"apiVersion":\#(quoted(apiVersion)),"kind":\#(quoted(kind)),"#
      + #""metadata":{"name":\#(quoted(name))\#(place)}}"#
  }
}

extension ObjectDifference {
  /// What an object says beside what it is called.
  static func written(in body: Mapping) -> Mapping {
    var written = Mapping()
    for var entry in body.entries where !["apiVersion", "kind"].contains(entry.key) {
      if entry.key == "metadata", let metadata = entry.value.mapping {
        let rest = metadata.entries.filter { !["name", "namespace"].contains($0.key) }
        guard !rest.isEmpty else { continue }
        entry.value.value = .mapping(Mapping(rest))
      }
      written.set(entry)
    }
    return written
  }

  /// Whether there is a value in it, however deep.
  static func saysSomething(_ mapping: Mapping) -> Bool {
    mapping.entries.contains { saysSomething($0.value) }
  }

  private static func saysSomething(_ node: YAMLNode) -> Bool {
    switch node.value {
    case .mapping(let mapping): saysSomething(mapping)
    case .list(let elements): elements.contains(where: saysSomething)
    case .null: false
    case .bool, .integer, .number, .text, .sensitive: true
    }
  }
}
