package import HelixModel
import HelixPlan
import HelixSpec

/// An object as the cluster has it, and as it would be after our apply: the server is asked for
/// both, the second by a dry run, which changes nothing.
package enum LiveObject: Sendable, Hashable {
  /// Why the cluster could not have it.
  package enum Missing: Sendable, Hashable {
    case nothing, kind, namespace
    /// No server answers yet.
    case cluster
  }

  case absent(Missing)
  /// An apply would change nothing at all, not even who manages what. What is said of a rollout that has
  /// not come to its end, if it has not.
  case same(unfinished: String?)
  case there(live: Mapping, after: Mapping, unfinished: String?)
  /// The API refuses the apply, in its words; nil where there is no object yet.
  case refused(live: Mapping?, message: String)

  /// Whose fields ours are in `managedFields`.
  package static let manager = "helix-infra"
  /// Stands on objects that would otherwise hold no field of ours.
  static let mark = "\(ManifestOptions.prefix)applied"

  static func fact(_ object: ClusterObject) -> Fact<LiveObject> {
    Fact<LiveObject>(
      "object:\(object.address.name)", command: ObjectsQuery.line(object),
      together: ObjectsQuery.script, parse: parse, summary: { $0.summary })
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> LiveObject {
    let sections = try Sections(answer.output)
    if sections["absent"] != nil { return .absent(.nothing) }
    let unfinished = sections["unfinished"]?.first.map(String.init)
    let live = try sections["live"].flatMap(object)
    if sections["same"] != nil {
      guard let live, !ObjectAdoption.sharedFields(of: live).isEmpty else {
        return .same(unfinished: unfinished)
      }
      return .there(live: live, after: live, unfinished: unfinished)
    }
    if let message = sections["refused"] {
      let message = message.joined(separator: "\n")
      if live == nil, let lack = lack(message) { return .absent(lack) }
      return .refused(live: live, message: message)
    }
    // A server that stopped a moment ago tells nothing, and ends here too.
    guard let live, let after = try sections["after"].flatMap(object) else { throw brokenOff }
    return .there(live: live, after: after, unfinished: unfinished)
  }

  /// The API's warnings in the dry run of an object that changes.
  ///
  /// A saved plan does not depend on them.
  static func warnings(in answer: FactAnswer) -> [String] {
    ((try? Sections(answer.output))?["warnings"] ?? []).map(String.init)
  }

  private static func object(_ lines: [Substring]) throws(Diagnostic) -> Mapping? {
    let text = lines.joined(separator: "\n")
    guard text.contains("{") else { return nil }
    let object = try JSONReader.read(text).mapping
    guard object?["kind"]?.text == "List", let items = object?["items"]?.list else { return object }
    return items.first?.mapping
  }

  private static func lack(_ message: String) -> Missing? {
    if message.contains("no matches for kind") || message.contains("doesn't have a resource type") {
      return .kind
    }
    let isNamespace = message.contains("(NotFound)") && message.contains("namespaces \"")
    return isNamespace ? .namespace : nil
  }

  static let brokenOff = Diagnostic(
    "the cluster's API did not return an object",
    remedy: "see whether it answers: k3s kubectl get --raw /readyz")
}

extension LiveObject {
  /// The lines behind each word that stands alone in its line.
  private struct Sections {
    private static let words: Set<Substring> = [
      "unserved", "absent", "same", "live", "after", "refused", "unfinished", "warnings",
    ]
    private var lines: [Substring: [Substring]] = [:]

    init(_ output: String) throws(Diagnostic) {
      var all = output.split(separator: "\n")
      guard all.popLast() == "whole" else { throw brokenOff }
      var word: Substring = ""
      for line in all {
        if Self.words.contains(line) {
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
  // Status, and what a server keeps in its books, move all the time and mean nothing here.
  private var summary: String {
    switch self {
    case .absent(.nothing): return "absent"
    case .absent(.kind): return "absent, its kind too"
    case .absent(.namespace): return "absent, its namespace too"
    case .absent(.cluster): return "absent, and no server answers"
    case .same(nil): return "as applied"
    case .same: return "as applied, not rolled out"
    case .there(let live, let after, _):
      let meaning = Self.digest(live) + Self.digest(after)
      return (Self.isGoing(live) ? "going " : "") + (Self.isOurs(live) ? "" : "not ours ")
        + (ObjectAdoption.lastAppliedRemoval(from: live) == nil ? "" : "client-side ")
        + shortDigest(meaning)
    case .refused(let live, let message):
      return "refused " + shortDigest((live.map(Self.digest) ?? "") + message)
    }
  }

  private static func digest(_ object: Mapping) -> String {
    shortDigest(JSONText.write(.mapping(ObjectDifference.meaning(of: object))))
  }

  /// Whether it is being deleted.
  static func isGoing(_ object: Mapping) -> Bool {
    object["metadata"]?.mapping?["deletionTimestamp"] != nil
  }

  /// Whether helix-infra has applied it and still manages a field of it.
  static func isOurs(_ object: Mapping) -> Bool { managers(of: object).contains(manager) }

  /// Who manages its fields, in order, each once.
  static func managers(of object: Mapping) -> [String] {
    let applied = holdings(of: object).compactMap { entry -> String? in
      guard let name = entry["manager"]?.text else { return nil }
      return name == manager && entry["operation"]?.text != "Apply" ? nil : name
    }
    return Array(Set(applied)).sorted()
  }

  /// The commands by which somebody has set fields by hand that our apply takes back.
  static func hands(on live: Mapping, after: Mapping) -> [String] {
    let fields = { (object: Mapping, hand: String) in
      holdings(of: object).filter { Self.hand($0) == hand }.compactMap {
        $0["fieldsV1"].map { JSONText.write($0.value) }
      }
    }
    return hands.filter { fields(live, $0) != fields(after, $0) }
  }

  /// Whether one of `hands` manages fields of the object.
  static func hasManualFields(_ object: Mapping) -> Bool {
    managers(of: object).contains(where: hands.contains)
  }

  /// The field managers of the kubectl commands with which a user creates or changes an object.
  static let hands = [
    "annotate", "client-side-apply", "create", "edit", "label", "patch", "replace", "scale", "set",
  ].map { "kubectl-\($0)" }

  /// `kubectl scale` is the one command whose manager is called `kubectl` alone; the subresource tells
  /// it from others (kubernetes/kubernetes#95921).
  private static func hand(_ entry: Mapping) -> String? {
    let manager = entry["manager"]?.text
    return manager == "kubectl" && entry["subresource"]?.text == "scale" ? "kubectl-scale" : manager
  }

  static func holdings(of object: Mapping) -> [Mapping] {
    (object["metadata"]?.mapping?["managedFields"]?.list ?? []).compactMap(\.mapping)
  }
}
