package import HelixModel
import HelixPlan
import HelixSpec

/// The live state of an object, and its state after an apply according to a server-side dry run.
package enum LiveObject: Sendable, Hashable {
  /// The missing prerequisite of an absent object.
  package enum Missing: Sendable, Hashable {
    case nothing, kind, namespace
    /// No server is running yet.
    case cluster
  }

  case absent(Missing)
  /// An apply would change neither values nor field ownership.
  ///
  /// If the object's rollout is incomplete, `unfinished` describes its progress.
  case same(unfinished: String?)
  case present(live: Mapping, after: Mapping, unfinished: String?)
  /// The API rejects the apply with `message`; `live` is nil if the object does not exist.
  case refused(live: Mapping?, message: String)

  /// The field manager of helix-infra in `managedFields`.
  package static let manager = "helix-infra"
  /// The annotation added to an otherwise empty object, so that helix-infra owns at least one field.
  static let appliedAnnotation = "\(ManifestOptions.prefix)applied"

  static func fact(_ object: ClusterObject) -> Fact<LiveObject> {
    Fact<LiveObject>(
      "object:\(object.address.name)", command: Script(ObjectsQuery.line(object)),
      batchScript: ObjectsQuery.script, parse: parse, summary: { $0.summary })
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> LiveObject {
    let sections = try Sections(answer.output)
    if sections["absent"] != nil { return .absent(.nothing) }
    let unfinished = sections["unfinished"]?.first.map(String.init)
    let live = try sections["live"].flatMap(parseObject)
    if sections["same"] != nil {
      guard let live, !ObjectAdoption.sharedFields(of: live).isEmpty else {
        return .same(unfinished: unfinished)
      }
      return .present(live: live, after: live, unfinished: unfinished)
    }
    if let message = sections["refused"] {
      let message = message.joined(separator: "\n")
      if live == nil, let missing = missingPrerequisite(message) { return .absent(missing) }
      return .refused(live: live, message: message)
    }
    // This guard also rejects the empty response from a server that has just stopped.
    guard let live, let after = try sections["after"].flatMap(parseObject) else {
      throw incompleteResponseError
    }
    return .present(live: live, after: after, unfinished: unfinished)
  }

  /// Returns the API warnings from the dry run of a changed object.
  ///
  /// Warnings do not affect whether a saved plan is still valid.
  static func warnings(in answer: FactAnswer) -> [String] {
    ((try? Sections(answer.output))?["warnings"] ?? []).map(String.init)
  }

  private static func parseObject(_ lines: [Substring]) throws(Diagnostic) -> Mapping? {
    let text = lines.joined(separator: "\n")
    guard text.contains("{") else { return nil }
    let object = try JSONReader.read(text).mapping
    guard object?["kind"]?.text == "List", let items = object?["items"]?.list else { return object }
    return items.first?.mapping
  }

  private static func missingPrerequisite(_ message: String) -> Missing? {
    if message.contains("no matches for kind") || message.contains("doesn't have a resource type") {
      return .kind
    }
    let isNamespace = message.contains("(NotFound)") && message.contains("namespaces \"")
    return isNamespace ? .namespace : nil
  }

  static let incompleteResponseError = Diagnostic(
    "the API server returned an incomplete response",
    remedy: "check that the API server is ready: \(.status)")
}

extension LiveObject {
  /// The sections of an answer, each introduced by a keyword on its own line.
  private struct Sections {
    private static let sectionNames: Set<Substring> = [
      "unserved", "absent", "same", "live", "after", "refused", "unfinished", "warnings",
    ]
    private var lines: [Substring: [Substring]] = [:]

    init(_ output: String) throws(Diagnostic) {
      var all = output.split(separator: "\n")
      guard all.popLast() == "whole" else { throw incompleteResponseError }
      var word: Substring = ""
      for line in all {
        if Self.sectionNames.contains(line) {
          word = line
          lines[word] = []
        } else {
          lines[word]?.append(line)
        }
      }
    }

    subscript(word: Substring) -> [Substring]? { lines[word] }
  }
}

extension LiveObject {
  // A summary that omits the status and server-maintained metadata, which change constantly and do not affect the plan.
  private var summary: String {
    switch self {
    case .absent(.nothing): return "absent"
    case .absent(.kind): return "absent, kind not registered"
    case .absent(.namespace): return "absent, namespace missing"
    case .absent(.cluster): return "absent, no server available"
    case .same(nil): return "up to date"
    case .same: return "up to date, rollout incomplete"
    case .present(let live, let after, _):
      let meaning = Self.digest(live) + Self.digest(after)
      return (Self.isTerminating(live) ? "terminating " : "")
        + (Self.isManaged(live) ? "" : "unmanaged ")
        + (ObjectAdoption.lastAppliedRemoval(from: live) == nil ? "" : "client-side ")
        + shortDigest(meaning)
    case .refused(let live, let message):
      return "refused " + shortDigest((live.map(Self.digest) ?? "") + message)
    }
  }

  private static func digest(_ object: Mapping) -> String {
    shortDigest(JSONText.write(.mapping(ObjectDifference.withoutServerFields(of: object))))
  }

  /// Returns whether the object is being deleted.
  static func isTerminating(_ object: Mapping) -> Bool {
    object["metadata"]?.mapping?["deletionTimestamp"] != nil
  }

  /// Returns whether helix-infra has applied the object and still owns one of its fields.
  static func isManaged(_ object: Mapping) -> Bool { managers(of: object).contains(manager) }

  /// Whether the object differs from its manifest, and Flux has applied it.
  var isAppliedByFlux: Bool {
    switch self {
    case .present(let live, _, _), .refused(let live?, _): Self.isAppliedByFlux(live)
    case .absent, .same, .refused(nil, _): false
    }
  }

  /// Returns whether Flux has applied the object from a source.
  ///
  /// Updates do not count, because Flux also writes the finalizer and the status of objects that it only reconciles
  /// (fluxcd/kustomize-controller internal/controller/kustomization_controller.go).
  static func isAppliedByFlux(_ object: Mapping) -> Bool {
    managedFields(of: object).contains {
      $0["manager"]?.text == "kustomize-controller" && $0["operation"]?.text == "Apply"
    }
  }

  /// Returns the object's field managers, sorted and without duplicates.
  static func managers(of object: Mapping) -> [String] {
    let applied = managedFields(of: object).compactMap { entry -> String? in
      guard let name = entry["manager"]?.text else { return nil }
      return name == manager && entry["operation"]?.text != "Apply" ? nil : name
    }
    return Array(Set(applied)).sorted()
  }

  /// Returns the kubectl commands that made manual changes which the apply will revert.
  static func revertedKubectlCommands(on live: Mapping, after: Mapping) -> [String] {
    let fields = { (object: Mapping, command: String) in
      managedFields(of: object).filter { Self.managerName($0) == command }.compactMap {
        $0["fieldsV1"].map { JSONText.write($0.value) }
      }
    }
    return manualManagers.filter { fields(live, $0) != fields(after, $0) }
  }

  /// Returns whether one of `manualManagers` owns fields of the object.
  static func hasManualFields(_ object: Mapping) -> Bool {
    managers(of: object).contains(where: manualManagers.contains)
  }

  /// The field manager names that kubectl uses for manual changes.
  static let manualManagers = [
    "annotate", "client-side-apply", "create", "edit", "label", "patch", "replace", "scale", "set",
  ].map { "kubectl-\($0)" }

  /// Returns the field manager of an entry.
  ///
  /// `kubectl scale` is recorded as plain `kubectl`, so it is recognized by the `scale` subresource
  /// (kubernetes/kubernetes#95921).
  private static func managerName(_ entry: Mapping) -> String? {
    let manager = entry["manager"]?.text
    return manager == "kubectl" && entry["subresource"]?.text == "scale" ? "kubectl-scale" : manager
  }

  static func managedFields(of object: Mapping) -> [Mapping] {
    (object["metadata"]?.mapping?["managedFields"]?.list ?? []).compactMap(\.mapping)
  }
}
